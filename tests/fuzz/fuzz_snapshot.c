/* A snapshot from nowhere: no crash, no unbounded memory, and what is accepted is sound and goes on working.
 *
 * The first byte says how the rest is cut into pieces and, if it is odd, that its END is to be replaced by one that is
 * right, so that the fuzzer gets past the digest to what judges how the records fit together. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/state/apply/apply.h"
#include "replica/state/apply/state_check.h"
#include "replica/state/internal.h"
#include "replica/state/load/loader.h"
#include "tests/support/snapshot_mend.h"
#include "tests/support/state_workload.h"

static struct state *load(const uint8_t *bytes, size_t len, size_t step)
{
    struct snapshot_loader *loader = loader_new();
    struct state *state;
    for (size_t at = 0; at < len; at += step)
        if (loader_feed(loader, bytes + at, len - at < step ? len - at : step) != ERR_OK)
            break;
    if (loader_finish(loader, &state) == ERR_OK)
        return state;
    loader_free(loader);
    return NULL;
}

static void assert_sound(const struct state *state)
{
    const char *wrong = state_check(state);
    if (wrong != NULL)
        fprintf(stderr, "%s\n", wrong);
    assert(wrong == NULL);
}

/* A state that was accepted takes entries like any other, and its snapshot gives it again. */
static void use(struct state *state)
{
    assert_sound(state);
    struct workload workload = {.random = state_digest(state), .zxid = state_zxid(state)};
    for (int i = 0; i < 20 && workload.zxid < UINT64_MAX - 1000; i++) {
        struct work *work = workload_next(&workload, state);
        struct result result;
        state_apply(state, &work->entry, &result, NULL);
        free(work);
    }
    assert_sound(state);
    size_t room = 4 << 20;
    uint8_t *bytes = malloc(room);
    struct snapshot_cursor *cursor = snapshot_begin(state);
    size_t len = snapshot_read(cursor, bytes, room);
    snapshot_end(cursor);
    struct state *again = len < room ? load(bytes, len, len) : NULL;
    assert(len == room || (again != NULL && state_digest(again) == state_digest(state)));
    state_free(again);
    free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    if (size == 0)
        return 0;
    size_t len = size - 1, step = input[0] / 2 == 0 ? size : input[0] / 2;
    uint8_t *bytes = malloc(len + SNAPSHOT_END_BYTES);
    memcpy(bytes, input + 1, len);
    if (input[0] % 2 == 1)
        len = snapshot_mend(bytes, len);
    struct state *state = load(bytes, len, step);
    if (state != NULL)
        use(state);
    state_free(state);
    free(bytes);
    return 0;
}
