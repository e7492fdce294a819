/*
 * apply_principal.c - the operations that change the table of principals (state version 8). The journal cannot undo
 * changes to the table, so each operation makes all its checks before it changes anything.
 */
#include <string.h>

#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"
#include "replica/state/record.h"

/*
 * Returns whether the request comes from this principal. A principal may not change its own permissions, because it
 * could not restore those that it removed.
 */
static bool is_own(const struct apply *apply, const struct principal_info *info)
{
    const struct session *session = session_find(apply->state, apply->entry->session);
    return session != NULL && session->info.principal == info->id;
}

static int add_key(const struct state *state, struct principal_info *info, struct bytes key)
{
    uint64_t owner;
    uint8_t known[PRINCIPAL_KEY_BYTES];
    bool has_mount_key = info->id == PRINCIPAL_MOUNT && !info->ended;
    if (state_principal_key(state, principal_key_name(key.at), &owner, known))
        return ERR_EXISTS;
    if (info->key_count + has_mount_key >= LIMIT_PRINCIPAL_KEYS)
        return ERR_TOO_MANY;
    memcpy(info->keys[info->key_count++], key.at, PRINCIPAL_KEY_BYTES);
    return ERR_OK;
}

/* Removes the grant for `id`, and all grants for deleted directories. Returns false if `id` was not granted. */
static bool drop_grant(const struct state *state, struct principal_info *info, uint64_t id)
{
    uint32_t kept = 0;
    bool found = false;
    for (uint32_t i = 0; i < info->grant_count; i++) {
        found |= info->grants[i].id == id;
        if (info->grants[i].id != id && tree_node(state, info->grants[i].id) != NULL)
            info->grants[kept++] = info->grants[i];
    }
    memset(&info->grants[kept], 0, (info->grant_count - kept) * sizeof *info->grants);
    info->grant_count = kept;
    return found;
}

static int begin_grant(const struct apply *apply, const struct op_grant *op, struct principal_info *info)
{
    if (state_principal_named(apply->state, op->name, info)) {
        if (is_own(apply, info))
            return ERR_BUSY;
        if (op->key.len == 0)
            return ERR_OK;
        return info->key_count > 0 ? ERR_EXISTS : add_key(apply->state, info, op->key);
    }
    if (op->key.len == 0)
        return ERR_NO_NODE;
    *info = (struct principal_info){.id = apply->state->zxid};
    memcpy(info->name, op->name.at, op->name.len);
    return add_key(apply->state, info, op->key);
}

static int store_with_key(struct apply *apply, const struct principal_info *info, struct bytes new_key)
{
    if (!principal_put(apply->state, info))
        return ERR_TOO_MANY;
    if (new_key.len > 0)
        credential_note_shared_key(apply);
    return ERR_OK;
}

int apply_grant(struct apply *apply, const struct op_grant *op)
{
    struct principal_info info;
    int code;
    const struct node *node = tree_find(apply->state, op->at, &code);
    if (node == NULL)
        return code;
    if (!node_is_directory(node))
        return ERR_NOT_DIR;
    code = begin_grant(apply, op, &info);
    if (code != ERR_OK)
        return code;
    drop_grant(apply->state, &info, node->id);
    if (info.grant_count == LIMIT_GRANTS)
        return ERR_TOO_MANY;
    info.grants[info.grant_count++] = (struct grant){node->id, op->write};
    info.whole = false;
    if (op->fixed) {
        info.fixed = true;
        info.uid = op->uid;
        info.gid = op->gid;
    }
    apply_result_id(apply, node);
    return store_with_key(apply, &info, op->key);
}

/* Revokes a principal. "mount" keeps an empty record, because without a record it would have full access. */
static int end_principal(struct state *state, const struct principal_info *info)
{
    if (info->id != PRINCIPAL_MOUNT) {
        credential_end_all(state, info->id);
        principal_drop(state, info->id);
        return ERR_OK;
    }
    struct principal_info none = principal_built_in(PRINCIPAL_MOUNT);
    none.whole = false;
    none.ended = true;
    if (!principal_put(state, &none))
        return ERR_TOO_MANY;
    credential_end_all(state, PRINCIPAL_MOUNT);
    return ERR_OK;
}

int apply_revoke(struct apply *apply, const struct op_revoke *op)
{
    struct principal_info info;
    int code;
    if (!state_principal_named(apply->state, op->name, &info))
        return ERR_NO_NODE;
    if (is_own(apply, &info))
        return ERR_BUSY;
    if (op->at.id == 0)
        return end_principal(apply->state, &info);
    const struct node *node = tree_find(apply->state, op->at, &code);
    if (node == NULL)
        return code;
    if (!drop_grant(apply->state, &info, node->id))
        return ERR_NO_NODE;
    return principal_put(apply->state, &info) ? ERR_OK : ERR_TOO_MANY;
}

static int record_end_of_mount_key(struct state *state, const struct op_rekey *op)
{
    if (!state_mount_key_awaits_record(state) || op->ended_under[0] == 0)
        return ERR_INVALID;
    struct principal_info mount = *principal_find(state, PRINCIPAL_MOUNT);
    memcpy(mount.ended_under, op->ended_under, sizeof mount.ended_under);
    return principal_put(state, &mount) ? ERR_OK : ERR_TOO_MANY;
}

int apply_rekey(struct apply *apply, const struct op_rekey *op)
{
    struct principal_info info;
    if (apply->entry->session == 0)
        return record_end_of_mount_key(apply->state, op);
    if (!state_principal_named(apply->state, op->name, &info))
        return ERR_NO_NODE;
    if (op->key.len > 0) {
        int code = add_key(apply->state, &info, op->key);
        if (code != ERR_OK)
            return code;
    } else {
        if (info.key_count == 0)
            return ERR_NO_NODE; /* Its only key is mount.key itself. */
        /* A new key has replaced an older one, so the leader must record again which mount.key has ended. */
        if (info.key_count > 1)
            memset(info.ended_under, 0, sizeof info.ended_under);
        memmove(info.keys[0], info.keys[info.key_count - 1], PRINCIPAL_KEY_BYTES);
        memset(info.keys[1], 0, sizeof info.keys - sizeof info.keys[0]);
        info.key_count = 1;
        info.ended = info.id == PRINCIPAL_MOUNT;
        credential_end_all(apply->state, info.id);
    }
    return store_with_key(apply, &info, op->key);
}
