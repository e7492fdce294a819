/* apply_entries - applies the output of random_entries, and prints each entry's result and the digest after it.
 * With an argument, the program only prints its newest state version.
 *
 * same_results.sh also compiles this file against the sources of a release, so it uses only what that release has. */
#include <inttypes.h>
#include <stdio.h>

#include "proto/codec.h"
#include "replica/state/apply/apply.h"

static void apply_and_print(struct state *state, struct bytes bytes, struct arena *arena)
{
    struct entry entry;
    struct result result;
    arena_reset(arena);
    if (decode_entry(bytes, arena, &entry) != ERR_OK) {
        puts("the entry cannot be decoded");
        return;
    }
    state_apply(state, &entry, &result, NULL);
    printf("version %u, zxid %" PRIx64 ", kind %d: none %d, code %d, id %" PRIu64
           ", failed %u, name '%s', digest %016" PRIx64 "\n",
           state_version(state), entry.zxid, (int)entry.request.kind, result.none, result.code, result.id,
           result.failed, result.name, state_digest(state));
}

int main(int argc, char **argv)
{
    static uint8_t bytes[LIMIT_ENTRY_BYTES];
    (void)argv;
    if (argc > 1)
        return printf("%d\n", STATE_VERSION) < 0;
    struct state *state = state_new();
    struct arena *arena = arena_new();
    setvbuf(stdout, NULL, _IOLBF, 0); /* A release may abort after the first difference. */
    for (uint32_t len;
         fread(&len, sizeof len, 1, stdin) == 1 && len <= sizeof bytes && fread(bytes, 1, len, stdin) == len;) {
        if (len > 0) {
            apply_and_print(state, (struct bytes){bytes, len}, arena);
            continue;
        }
        state_free(state);
        state = state_new();
    }
    state_free(state);
    arena_free(arena);
    return !feof(stdin);
}
