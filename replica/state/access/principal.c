/* principal.c - the table of principals (state version 8). */
#include "replica/state/principal.h"

#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/access/access_internal.h"
#include "replica/state/access/credentials.h"
#include "replica/state/internal.h"
#include "replica/state/record.h"

static const char mount_name[] = "mount", replica_name[] = "replica";

/* --- the table, by id --- */

static size_t principal_place(const struct state *state, uint64_t id)
{
    size_t from = 0, to = state->principal_count;
    while (from < to) {
        size_t middle = (from + to) / 2;
        if (state->principals[middle].id < id)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

const struct principal_info *principal_find(const struct state *state, uint64_t id)
{
    size_t at = principal_place(state, id);
    return at < state->principal_count && state->principals[at].id == id ? &state->principals[at] : NULL;
}

bool principal_put(struct state *state, const struct principal_info *info)
{
    size_t at = principal_place(state, info->id), after = state->principal_count - at;
    if (at == state->principal_count || state->principals[at].id != info->id) {
        if (state->principal_count == LIMIT_PRINCIPALS)
            return false;
        state->principals = mem_grow(state->principals, (state->principal_count + 1) * sizeof *info);
        memmove(&state->principals[at + 1], &state->principals[at], after * sizeof *info);
        state->principal_count++;
    }
    state->principals[at] = *info;
    state->principals_sum = digest_all_principals(state);
    return true;
}

void principal_drop(struct state *state, uint64_t id)
{
    size_t at = principal_place(state, id), after = --state->principal_count - at;
    memmove(&state->principals[at], &state->principals[at + 1], after * sizeof *state->principals);
    state->principals_sum = digest_all_principals(state);
}

bool state_principal_named(const struct state *state, struct bytes name, struct principal_info *info)
{
    for (size_t i = 0; i < state->principal_count; i++)
        if (bytes_are(name, state->principals[i].name))
            return state_principal(state, state->principals[i].id, info);
    return bytes_are(name, mount_name) && state_principal(state, PRINCIPAL_MOUNT, info);
}

/* --- reading the table --- */

struct principal_info principal_built_in(uint64_t id)
{
    struct principal_info info = {.id = id, .whole = true};
    const char *name = id == PRINCIPAL_MOUNT ? mount_name : replica_name;
    memcpy(info.name, name, strlen(name) + 1);
    return info;
}

bool state_principal(const struct state *state, uint64_t id, struct principal_info *info)
{
    const struct principal_info *known = principal_find(state, id);
    bool built_in = id == PRINCIPAL_MOUNT || id == PRINCIPAL_REPLICA;
    if (known != NULL)
        *info = *known;
    else if (built_in)
        *info = principal_built_in(id);
    return known != NULL || built_in;
}

bool principal_has_access(const struct state *state, uint64_t id)
{
    struct principal_info info;
    return state_principal(state, id, &info) && (info.whole || info.grant_count > 0);
}

bool state_next_principal(const struct state *state, size_t *index, struct principal_info *info)
{
    if (*index >= state->principal_count)
        return false;
    *info = state->principals[(*index)++];
    return true;
}

bool state_principal_key(const struct state *state, uint64_t key_name, uint64_t *principal,
                         uint8_t key[PRINCIPAL_KEY_BYTES])
{
    const struct credential *credential = state_credential_of_key(state, key_name);
    if (credential != NULL) {
        *principal = credential->kind == CREDENTIAL_HOST ? credential->principal : credential->id;
        memcpy(key, principal_key_name(credential->key) == key_name ? credential->key : credential->old_key,
               PRINCIPAL_KEY_BYTES);
        return true;
    }
    for (size_t i = 0; i < state->principal_count; i++) {
        const struct principal_info *info = &state->principals[i];
        for (uint32_t k = 0; k < info->key_count; k++) {
            if (principal_key_name(info->keys[k]) != key_name)
                continue;
            *principal = info->id;
            memcpy(key, info->keys[k], PRINCIPAL_KEY_BYTES);
            return true;
        }
    }
    return false;
}

bool state_mount_key_is_valid(const struct state *state, uint64_t replica_key)
{
    const struct principal_info *mount = principal_find(state, PRINCIPAL_MOUNT);
    if (mount == NULL || !mount->ended)
        return true;
    return mount->ended_under[0] != 0 && mount->ended_under[0] != replica_key && mount->ended_under[1] != replica_key;
}

/* A revoked principal has no key, and gets none by a change of replica.key. */
bool state_mount_key_awaits_record(const struct state *state)
{
    const struct principal_info *mount = principal_find(state, PRINCIPAL_MOUNT);
    return state->version >= STATE_VERSION_NEXT_MOUNT_KEY && mount != NULL && mount->ended && mount->key_count > 0 &&
           mount->ended_under[0] == 0;
}

/* --- checks of names and keys --- */

int principal_name_check(struct bytes name)
{
    return bytes_are(name, replica_name) ? ERR_INVALID : host_name_check(name);
}

int principal_key_check(struct bytes key)
{
    if (key.len != PRINCIPAL_KEY_BYTES)
        return ERR_INVALID;
    return principal_key_name(key.at) <= PRINCIPAL_REPLICA ? ERR_INVALID : ERR_OK;
}
