/* Messages between plain structs and protobuf's. */
#include "proto/codec_internal.h"

/* Both sides number the kinds alike, so a kind is its oneof case. */
_Static_assert((int)MESSAGE_ATTACH == PACT__MESSAGE__MESSAGE_ATTACH, "message kinds");
_Static_assert((int)MESSAGE_SNAPSHOT_CHUNK == PACT__MESSAGE__MESSAGE_SNAPSHOT_CHUNK, "message kinds");
_Static_assert((int)MESSAGE_HEARTBEAT_ACK == PACT__MESSAGE__MESSAGE_HEARTBEAT_ACK, "message kinds");
_Static_assert((int)MESSAGE_STATUS_REPLY == PACT__MESSAGE__MESSAGE_STATUS_REPLY, "message kinds");
_Static_assert((int)MESSAGE_ANSWER == PACT__MESSAGE__MESSAGE_ANSWER, "message kinds");

/* --- packing --- */

static Pact__Attach *pack_attach(struct arena *arena, const struct message_attach *from)
{
    NEW(Pact__Attach, attach);
    to->state_version_min = from->state_version_min;
    to->state_version_max = from->state_version_max;
    to->cluster = pack_fixed(from->cluster, sizeof from->cluster);
    to->applied = from->applied;
    to->seen = from->seen;
    to->stamp_ns = from->stamp_ns;
    to->observer = from->observer;
    to->session = from->session;
    to->nonce = pack_fixed(from->nonce, sizeof from->nonce);
    to->secret = pack_fixed(from->secret, sizeof from->secret);
    to->timeout_ms = from->timeout_ms;
    to->host = pack_bytes(from->host);
    to->release = pack_bytes(from->release);
    to->pid = from->pid;
    to->view = from->view;
    to->reads = from->reads;
    to->past_zxid = from->past_zxid;
    to->past_ns = from->past_ns;
    to->knows_withheld = from->knows_withheld;
    to->knows_principal = from->knows_principal;
    to->bodies_from = from->bodies_from;
    to->begins_thin = from->begins_thin;
    to->knows_content = from->knows_content;
    return to;
}

static Pact__SubscribeItem *pack_subscribe_item(struct arena *arena, const struct subscribe_item *from)
{
    NEW(Pact__SubscribeItem, subscribe_item);
    to->kind = from->kind;
    to->id = from->id;
    to->path = pack_bytes(from->path);
    to->number = from->number;
    return to;
}

static Pact__Attached *pack_attached(struct arena *arena, const struct message_attached *from)
{
    NEW(Pact__Attached, attached);
    to->cluster = pack_fixed(from->cluster, sizeof from->cluster);
    to->session = from->session;
    to->timeout_ms = from->timeout_ms;
    to->commit = from->commit;
    to->snapshot = from->snapshot;
    to->replica = from->replica;
    to->leader = from->leader;
    to->view = from->view;
    to->reads = from->reads;
    to->judged = from->judged;
    to->knows_content = from->knows_content;
    return to;
}

static Pact__Subscribe *pack_subscribe(struct arena *arena, const struct message_subscribe *from)
{
    NEW(Pact__Subscribe, subscribe);
    to->list = arena_alloc(arena, from->count * sizeof *to->list);
    if (to->list == NULL)
        return to;
    to->n_list = from->count;
    for (size_t i = 0; i < from->count; i++)
        to->list[i] = pack_subscribe_item(arena, &from->list[i]);
    to->held = (uint64_t *)from->held;
    to->n_held = from->held_count;
    to->held_zxid = from->held_zxid;
    return to;
}

static Pact__Unsubscribe *pack_unsubscribe(struct arena *arena, const struct message_unsubscribe *from)
{
    NEW(Pact__Unsubscribe, unsubscribe);
    to->ids = (uint64_t *)(uintptr_t)from->ids; /* packing only reads */
    to->n_ids = from->count;
    to->content_at = from->content_at;
    return to;
}

static Pact__Refused *pack_refused(struct arena *arena, const struct message_refused *from)
{
    NEW(Pact__Refused, refused);
    to->code = (uint32_t)from->code;
    to->text = pack_bytes(from->text);
    to->has_new_key = from->has_new_key;
    return to;
}

static Pact__SnapshotBegin *pack_snapshot_begin(struct arena *arena, const struct message_snapshot_begin *from)
{
    NEW(Pact__SnapshotBegin, snapshot_begin);
    to->zxid = from->zxid;
    to->nodes = from->nodes;
    return to;
}

static Pact__Entries *pack_entries(struct arena *arena, const struct message_entries *from)
{
    NEW(Pact__Entries, entries);
    to->list = arena_alloc(arena, from->count * sizeof *to->list);
    for (size_t i = 0; i < from->count && !arena->full; i++)
        to->list[i] = pack_bytes(from->list[i]);
    to->n_list = from->count;
    to->commit = from->commit;
    return to;
}

static Pact__Submit *pack_submit(struct arena *arena, const struct message_submit *from)
{
    NEW(Pact__Submit, submit);
    to->number = from->number;
    to->awaited = from->awaited;
    to->request = pack_bytes(from->request);
    to->author = pack_new_author(arena, &from->author);
    return to;
}

static Pact__Heartbeat *pack_heartbeat(struct arena *arena, const struct message_heartbeat *from)
{
    NEW(Pact__Heartbeat, heartbeat);
    to->sent_ms = from->sent_ms;
    to->applied = from->applied;
    to->commit = from->commit;
    to->lags = from->lags;
    to->refusing = from->refusing;
    return to;
}

static Pact__Sync *pack_sync(struct arena *arena, const struct message_sync *from)
{
    NEW(Pact__Sync, sync);
    to->id = from->id;
    to->zxid = from->zxid;
    return to;
}

static Pact__Member *pack_member(struct arena *arena, const struct message_member *from)
{
    NEW(Pact__Member, member);
    to->id = from->id;
    to->role = pack_bytes(from->role);
    to->address = pack_bytes(from->address);
    to->zxid = from->zxid;
    to->lag = from->lag;
    to->reachable = from->reachable;
    to->state_version_max = from->state_version_max;
    to->clients_version = from->clients_version;
    to->without_vote = from->without_vote;
    to->slow = from->slow;
    to->delay_ms = from->delay_ms;
    to->tree_room_bytes = from->tree_room_bytes;
    to->cut_links = pack_bytes((struct bytes){from->cut_links.bits, sizeof from->cut_links.bits});
    while (to->cut_links.len > 0 && to->cut_links.data[to->cut_links.len - 1] == 0)
        to->cut_links.len--;
    return to;
}

static Pact__Status *pack_status(struct arena *arena, const struct message_status *from)
{
    NEW(Pact__Status, status);
    to->replica = from->replica;
    to->leader = from->leader;
    to->epoch = from->epoch;
    to->cluster = pack_fixed(from->cluster, sizeof from->cluster);
    to->zxid = from->zxid;
    to->digest = from->digest;
    to->nodes = from->nodes;
    to->data_bytes = from->data_bytes;
    to->sessions = from->sessions;
    to->mounts = from->mounts;
    to->state_version = from->state_version;
    to->log_bytes = from->log_bytes;
    to->snapshot_zxid = from->snapshot_zxid;
    to->uptime_ms = from->uptime_ms;
    to->version = pack_bytes(from->version);
    to->notice = pack_bytes(from->notice);
    to->members_zxid = from->members_zxid;
    to->members = arena_alloc(arena, from->member_count * sizeof(Pact__Member *));
    for (size_t i = 0; i < from->member_count && !arena->full; i++)
        to->members[i] = pack_member(arena, &from->members[i]);
    to->n_members = from->member_count;
    to->queries = from->queries;
    to->tree_bytes = from->tree_bytes;
    to->tree_limit_bytes = from->tree_limit_bytes;
    to->file_limit_bytes = from->file_limit_bytes;
    to->tree_default_bytes = from->tree_default_bytes;
    to->tree_limit_is_set = from->tree_limit_is_set;
    to->zookeeper = from->zookeeper;
    return to;
}

static Pact__Query *pack_query(struct arena *arena, const struct message_query *from)
{
    NEW(Pact__Query, query);
    to->id = from->id;
    to->seen = from->seen;
    to->kind = from->query.kind;
    to->at = pack_where(arena, &from->query.at);
    to->depth = from->query.depth;
    to->detail = from->query.detail;
    to->past_zxid = from->query.moment.zxid;
    to->past_ns = from->query.moment.ns;
    to->max_bytes = from->query.max_bytes;
    to->way_from = from->query.way_from;
    to->skip = from->query.skip;
    to->follows = from->query.follows;
    return to;
}

static Pact__Answer *pack_answer(struct arena *arena, const struct message_answer *from)
{
    NEW(Pact__Answer, answer);
    to->id = from->id;
    to->code = (uint32_t)from->code;
    to->zxid = from->zxid;
    to->last = from->last;
    to->records = pack_bytes(from->records);
    return to;
}

Pact__Empty *pack_empty(struct arena *arena)
{
    NEW(Pact__Empty, empty);
    return to;
}

static void pack_case(struct arena *arena, const struct message *from, Pact__Message *to)
{
    switch (from->kind) {
    case MESSAGE_ATTACH:
        to->attach = pack_attach(arena, &from->attach);
        break;
    case MESSAGE_ATTACHED:
        to->attached = pack_attached(arena, &from->attached);
        break;
    case MESSAGE_REFUSED:
        to->refused = pack_refused(arena, &from->refused);
        break;
    case MESSAGE_SNAPSHOT_BEGIN:
        to->snapshot_begin = pack_snapshot_begin(arena, &from->snapshot_begin);
        break;
    case MESSAGE_SNAPSHOT_CHUNK:
        to->snapshot_chunk = pack_bytes(from->chunk);
        break;
    case MESSAGE_RECORDS:
        to->records = pack_bytes(from->chunk);
        break;
    case MESSAGE_SUBSCRIBE:
        to->subscribe = pack_subscribe(arena, &from->subscribe);
        break;
    case MESSAGE_UNSUBSCRIBE:
        to->unsubscribe = pack_unsubscribe(arena, &from->unsubscribe);
        break;
    case MESSAGE_ENTRIES:
        to->entries = pack_entries(arena, &from->entries);
        break;
    case MESSAGE_SUBMIT:
        to->submit = pack_submit(arena, &from->submit);
        break;
    case MESSAGE_HEARTBEAT:
    case MESSAGE_HEARTBEAT_ACK:
        to->heartbeat = pack_heartbeat(arena, &from->heartbeat);
        break;
    case MESSAGE_SYNC:
    case MESSAGE_SYNCED:
        to->sync = pack_sync(arena, &from->sync);
        break;
    case MESSAGE_STATUS_REPLY:
        to->status_reply = pack_status(arena, &from->status);
        break;
    case MESSAGE_QUERY:
        to->query = pack_query(arena, &from->query);
        break;
    case MESSAGE_ANSWER:
        to->answer = pack_answer(arena, &from->answer);
        break;
    case MESSAGE_SNAPSHOT_END:
    case MESSAGE_STATUS:
    case MESSAGE_RESEND:
    case MESSAGE_DETACH:
    case MESSAGE_DETACHED:
        to->status = pack_empty(arena); /* all members of the union are pointers in one place */
        break;
    }
}

Pact__Message *pack_message(struct arena *arena, const struct message *from)
{
    NEW(Pact__Message, message);
    pack_case(arena, from, to);
    to->message_case = (Pact__Message__MessageCase)from->kind;
    return to;
}

/* --- unpacking --- */

static bool unpack_attach(const Pact__Attach *from, struct message_attach *to)
{
    to->state_version_min = from->state_version_min;
    to->state_version_max = from->state_version_max;
    to->applied = from->applied;
    to->seen = from->seen;
    to->stamp_ns = from->stamp_ns;
    to->observer = from->observer;
    to->session = from->session;
    to->timeout_ms = from->timeout_ms;
    to->host = unpack_bytes(from->host);
    to->release = unpack_bytes(from->release);
    to->pid = from->pid;
    to->view = from->view;
    to->reads = from->reads;
    to->past_zxid = from->past_zxid;
    to->past_ns = from->past_ns;
    to->knows_withheld = from->knows_withheld;
    to->knows_principal = from->knows_principal;
    to->bodies_from = from->bodies_from;
    to->begins_thin = from->begins_thin;
    to->knows_content = from->knows_content;
    return unpack_fixed(from->cluster, to->cluster, sizeof to->cluster) &&
           unpack_fixed(from->nonce, to->nonce, sizeof to->nonce) &&
           unpack_fixed(from->secret, to->secret, sizeof to->secret);
}

static bool unpack_attached(const Pact__Attached *from, struct message_attached *to)
{
    to->session = from->session;
    to->timeout_ms = from->timeout_ms;
    to->commit = from->commit;
    to->snapshot = from->snapshot;
    to->replica = from->replica;
    to->leader = from->leader;
    to->view = from->view;
    to->reads = from->reads;
    to->judged = from->judged;
    to->knows_content = from->knows_content;
    return unpack_fixed(from->cluster, to->cluster, sizeof to->cluster);
}

static bool unpack_subscribe(struct arena *arena, const Pact__Subscribe *from, struct message_subscribe *to)
{
    struct subscribe_item *list = arena_alloc(arena, from->n_list * sizeof *list);
    if (list == NULL)
        return false;
    for (size_t i = 0; i < from->n_list; i++) {
        const Pact__SubscribeItem *ask = from->list[i];
        list[i] = (struct subscribe_item){ask->kind, ask->id, unpack_bytes(ask->path), ask->number};
        if (ask->kind < SUBSCRIBE_NODE || ask->kind > SUBSCRIBE_LAST)
            return false;
    }
    *to = (struct message_subscribe){list, from->n_list, from->held, from->n_held, from->held_zxid};
    return true;
}

static bool unpack_entries(struct arena *arena, const Pact__Entries *from, struct message_entries *to)
{
    struct bytes *list = arena_alloc(arena, from->n_list * sizeof *list);
    if (list == NULL)
        return false;
    for (size_t i = 0; i < from->n_list; i++)
        list[i] = unpack_bytes(from->list[i]);
    *to = (struct message_entries){list, from->n_list, from->commit};
    return true;
}

static bool unpack_members(struct arena *arena, const Pact__Status *from, struct message_status *to)
{
    struct message_member *members = arena_alloc(arena, from->n_members * sizeof *members);
    if (members == NULL)
        return false;
    for (size_t i = 0; i < from->n_members; i++) {
        const Pact__Member *member = from->members[i];
        members[i] = (struct message_member){.id = member->id,
                                             .role = unpack_bytes(member->role),
                                             .address = unpack_bytes(member->address),
                                             .zxid = member->zxid,
                                             .lag = member->lag,
                                             .reachable = member->reachable,
                                             .state_version_max = member->state_version_max,
                                             .without_vote = member->without_vote,
                                             .clients_version = member->clients_version,
                                             .slow = member->slow,
                                             .delay_ms = member->delay_ms,
                                             .tree_room_bytes = member->tree_room_bytes};
        if (member->cut_links.len > sizeof members[i].cut_links.bits)
            return false;
        if (member->cut_links.len > 0)
            memcpy(members[i].cut_links.bits, member->cut_links.data, member->cut_links.len);
    }
    to->members = members;
    to->member_count = from->n_members;
    return true;
}

static bool unpack_status(struct arena *arena, const Pact__Status *from, struct message_status *to)
{
    to->replica = from->replica;
    to->leader = from->leader;
    to->epoch = from->epoch;
    to->zxid = from->zxid;
    to->digest = from->digest;
    to->nodes = from->nodes;
    to->data_bytes = from->data_bytes;
    to->sessions = from->sessions;
    to->mounts = from->mounts;
    to->state_version = from->state_version;
    to->log_bytes = from->log_bytes;
    to->snapshot_zxid = from->snapshot_zxid;
    to->uptime_ms = from->uptime_ms;
    to->version = unpack_bytes(from->version);
    to->notice = unpack_bytes(from->notice);
    to->members_zxid = from->members_zxid;
    to->queries = from->queries;
    to->tree_bytes = from->tree_bytes;
    to->tree_limit_bytes = from->tree_limit_bytes;
    to->file_limit_bytes = from->file_limit_bytes;
    to->tree_default_bytes = from->tree_default_bytes;
    to->tree_limit_is_set = from->tree_limit_is_set;
    to->zookeeper = from->zookeeper;
    return unpack_fixed(from->cluster, to->cluster, sizeof to->cluster) && unpack_members(arena, from, to);
}

static bool unpack_query(const Pact__Query *from, struct message_query *to)
{
    to->id = from->id;
    to->seen = from->seen;
    to->query = (struct query){.kind = from->kind,
                               .depth = from->depth,
                               .detail = from->detail,
                               .moment = {from->past_zxid, from->past_ns},
                               .max_bytes = from->max_bytes,
                               .way_from = from->way_from,
                               .skip = from->skip,
                               .follows = from->follows};
    return unpack_where(from->at, &to->query.at);
}

static bool unpack_case(struct arena *arena, const Pact__Message *from, struct message *to)
{
    switch (to->kind) {
    case MESSAGE_ATTACH:
        return unpack_attach(from->attach, &to->attach);
    case MESSAGE_ATTACHED:
        return unpack_attached(from->attached, &to->attached);
    case MESSAGE_REFUSED:
        to->refused = (struct message_refused){(int)from->refused->code, unpack_bytes(from->refused->text),
                                               from->refused->has_new_key};
        return true;
    case MESSAGE_SNAPSHOT_BEGIN:
        to->snapshot_begin = (struct message_snapshot_begin){from->snapshot_begin->zxid, from->snapshot_begin->nodes};
        return true;
    case MESSAGE_SNAPSHOT_CHUNK:
        to->chunk = unpack_bytes(from->snapshot_chunk);
        return true;
    case MESSAGE_RECORDS:
        to->chunk = unpack_bytes(from->records);
        return true;
    case MESSAGE_SUBSCRIBE:
        return unpack_subscribe(arena, from->subscribe, &to->subscribe);
    case MESSAGE_UNSUBSCRIBE:
        to->unsubscribe = (struct message_unsubscribe){from->unsubscribe->ids, from->unsubscribe->n_ids,
                                                       from->unsubscribe->content_at};
        return true;
    case MESSAGE_ENTRIES:
        return unpack_entries(arena, from->entries, &to->entries);
    case MESSAGE_SUBMIT:
        to->submit = (struct message_submit){from->submit->number, from->submit->awaited,
                                             unpack_bytes(from->submit->request), unpack_author(from->submit->author)};
        return true;
    case MESSAGE_HEARTBEAT:
    case MESSAGE_HEARTBEAT_ACK:
        to->heartbeat = (struct message_heartbeat){
            .sent_ms = from->heartbeat->sent_ms,
            .applied = from->heartbeat->applied,
            .commit = from->heartbeat->commit,
            .lags = from->heartbeat->lags,
            .refusing = from->heartbeat->refusing,
        };
        return true;
    case MESSAGE_SYNC:
    case MESSAGE_SYNCED:
        to->sync = (struct message_sync){from->sync->id, from->sync->zxid};
        return true;
    case MESSAGE_STATUS_REPLY:
        return unpack_status(arena, from->status_reply, &to->status);
    case MESSAGE_QUERY:
        return unpack_query(from->query, &to->query);
    case MESSAGE_ANSWER:
        to->answer = (struct message_answer){.id = from->answer->id,
                                             .code = (int)from->answer->code,
                                             .zxid = from->answer->zxid,
                                             .last = from->answer->last,
                                             .records = unpack_bytes(from->answer->records)};
        return true;
    case MESSAGE_SNAPSHOT_END:
    case MESSAGE_STATUS:
    case MESSAGE_RESEND:
    case MESSAGE_DETACH:
    case MESSAGE_DETACHED:
        return true;
    }
    return false;
}

int unpack_message(struct arena *arena, const Pact__Message *from, struct message *to)
{
    *to = (struct message){.kind = (enum message_kind)from->message_case};
    if (from->message_case == PACT__MESSAGE__MESSAGE__NOT_SET) /* a newer peer's kind stands among the unknown */
        return from->base.n_unknown_fields != 0 ? ERR_BAD_FORMAT : ERR_CORRUPT;
    if (unpack_case(arena, from, to))
        return ERR_OK;
    return arena->full ? ERR_TOO_BIG : ERR_CORRUPT;
}
