/* Messages between replicas: their form, and between plain structs and protobuf's. */
#include "proto/codec_mapping.h"

/* Both sides number the kinds alike, so a kind is its oneof case. */
_Static_assert((int)PEER_HELLO == PACT__PEER_MESSAGE__MESSAGE_HELLO, "peer message kinds");
_Static_assert((int)PEER_ZAB == PACT__PEER_MESSAGE__MESSAGE_ZAB, "peer message kinds");
_Static_assert((int)PEER_SNAPSHOT_CHUNK == PACT__PEER_MESSAGE__MESSAGE_SNAPSHOT_CHUNK, "peer message kinds");
_Static_assert((int)PEER_FORWARD == PACT__PEER_MESSAGE__MESSAGE_FORWARD, "peer message kinds");
_Static_assert((int)PEER_HEARTBEAT_ACKS == PACT__PEER_MESSAGE__MESSAGE_HEARTBEAT_ACKS, "peer message kinds");
_Static_assert((int)PEER_BARRIER_DONE == PACT__PEER_MESSAGE__MESSAGE_BARRIER_DONE, "peer message kinds");
_Static_assert((int)PEER_CLOCK == PACT__PEER_MESSAGE__MESSAGE_CLOCK, "peer message kinds");

/* --- form: the same on encoding and on decoding --- */

static int check_hello(const struct peer_hello *hello)
{
    return hello->members.len > LIMIT_ENSEMBLE_BYTES || hello->version.len > LIMIT_TEXT_BYTES ? ERR_TOO_BIG : ERR_OK;
}

/* Enums, in the kinds that have them; elsewhere none (0) is fine. */
static int check_zab(const struct zab_message *zab)
{
    const bool vote = zab->kind == ZAB_VOTE, sync = zab->kind == ZAB_SYNC;
    if (zab->kind < ZAB_VOTE || zab->kind > ZAB_PONG)
        return ERR_CORRUPT;
    if (zab->role > ZAB_LEADING || (vote && zab->role < ZAB_LOOKING))
        return ERR_CORRUPT;
    if (zab->sync > ZAB_SNAP || (sync && zab->sync < ZAB_DIFF))
        return ERR_CORRUPT;
    return ERR_OK;
}

static int check_entries(const struct peer_entries *entries)
{
    if (entries->zab.kind != ZAB_ENTRIES || entries->count == 0 || entries->zab.count != entries->count)
        return ERR_CORRUPT;
    if (entries->count > LIMIT_MESSAGE_ENTRIES)
        return ERR_TOO_BIG;
    for (size_t i = 0; i < entries->count; i++)
        if (entries->list[i].len > LIMIT_ENTRY_BYTES)
            return ERR_TOO_BIG;
    return check_zab(&entries->zab);
}

static int form_check_peer_message(const struct peer_message *message)
{
    switch (message->kind) {
    case PEER_HELLO:
        return check_hello(&message->hello);
    case PEER_REFUSED:
        return message->refused.text.len > LIMIT_TEXT_BYTES ? ERR_TOO_BIG : ERR_OK;
    case PEER_ZAB:
        return message->zab.kind == ZAB_ENTRIES ? ERR_CORRUPT : check_zab(&message->zab);
    case PEER_ENTRIES:
        return check_entries(&message->entries);
    case PEER_SNAPSHOT_CHUNK:
    case PEER_STATUS:
        return message->chunk.len > LIMIT_CHUNK_BYTES ? ERR_TOO_BIG : ERR_OK;
    case PEER_FORWARD:
        return message->forward.request.len > LIMIT_REQUEST_BYTES ? ERR_TOO_BIG : ERR_OK;
    case PEER_RESEND:
    case PEER_HEARTBEATS:
    case PEER_HEARTBEAT_ACKS:
        return message->heartbeats.count > LIMIT_HEARTBEATS ? ERR_TOO_BIG : ERR_OK;
    case PEER_SNAPSHOT_END:
    case PEER_BARRIER:
    case PEER_BARRIER_DONE:
    case PEER_CLOCK:
        return ERR_OK;
    }
    return ERR_CORRUPT;
}

/* --- fields --- */

static void map_switch(struct mapping *mapping, struct peer_switch *ours, Pact__PeerHello *wire)
{
    MAP(origin_zxid);
    MAP(is_pending);
    MAP(keeps_way_back);
    MAP(digest);
    MAP(cluster_hash);
    MAP(keys_digest);
    MAP_AS(seat.server, seat_server);
    MAP_AS(seat.votes, seat_votes);
    MAP_AS(seat.quorum, seat_quorum);
    MAP_AS(seat.voters, seat_voters);
    MAP_AS(seat.keys_zxid, seat_keys_zxid);
}

static void map_peer_hello(struct mapping *mapping, struct peer_hello *ours, Pact__PeerHello *wire)
{
    MAP(id);
    MAP_FIXED(cluster);
    MAP_FIXED(identity);
    MAP(members);
    MAP(state_version_min);
    MAP(state_version_max);
    MAP(state_version);
    MAP(version);
    MAP(list);
    MAP(list_zxid);
    MAP(leader);
    MAP(last_zxid);
    MAP(adopts);
    MAP(recovers);
    MAP(sends_beacons);
    map_switch(mapping, &ours->switched, wire);
}

static void map_refused(struct mapping *mapping, struct peer_refused *ours, Pact__Refused *wire)
{
    MAP(code);
    MAP(text);
}

static void map_zab(struct mapping *mapping, struct zab_message *ours, Pact__Zab *wire)
{
    MAP(kind);
    MAP(voter);
    MAP(epoch);
    MAP(zxid);
    MAP(round);
    MAP(role);
    MAP_AS(vote.leader, vote_leader);
    MAP_AS(vote.epoch, vote_epoch);
    MAP_AS(vote.zxid, vote_zxid);
    MAP(fresh);
    MAP(sync);
    MAP(previous);
    MAP(first);
    MAP(last);
    MAP(count);
    MAP(sent_ms);
    MAP(sync_ms);
    MAP(delay_ms);
    MAP(stands_back);
    MAP(slow_link);
    MAP(echo_ms);
}

static void map_zab_entries(struct mapping *mapping, struct peer_entries *ours, Pact__ZabEntries *wire)
{
    MAP_BYTES_LIST(list, count);
    MAP_MESSAGE(zab, zab);
}

static void map_forward(struct mapping *mapping, struct peer_forward *ours, Pact__Forward *wire)
{
    MAP(session);
    MAP(number);
    MAP(awaited);
    MAP(request);
    map_optional_author(mapping, &ours->author, &wire->author);
}

static void map_sessions(struct mapping *mapping, struct peer_heartbeats *ours, Pact__Sessions *wire)
{
    MAP(tag);
    MAP_NUMBER_LIST(sessions, count);
    MAP(refusing);
}

static void map_barrier(struct mapping *mapping, struct peer_barrier *ours, Pact__Barrier *wire)
{
    MAP(tag);
    MAP(zxid);
}

static void map_peer_clock(struct mapping *mapping, struct peer_clock *ours, Pact__PeerClock *wire)
{
    MAP(wall_ns);
    MAP(stamp_ns);
    MAP(sent_ns);
    MAP(echo_ns);
}

static void map_peer_message(struct mapping *mapping, void *plain, void *packed)
{
    struct peer_message *ours = plain;
    Pact__PeerMessage *wire = packed;
    MAP(stamp_ns);
    MAP_AS(kind, message_case);
    require_known_kind(mapping, &wire->base, wire->message_case);
    switch (ours->kind) {
    case PEER_HELLO:
        MAP_MESSAGE(hello, peer_hello);
        break;
    case PEER_REFUSED:
        MAP_MESSAGE(refused, refused);
        break;
    case PEER_ZAB:
        MAP_MESSAGE(zab, zab);
        break;
    case PEER_ENTRIES:
        MAP_MESSAGE(entries, zab_entries);
        break;
    case PEER_SNAPSHOT_CHUNK:
    case PEER_STATUS:
        MAP_AS(chunk, snapshot_chunk); /* all members of the union share one place */
        break;
    case PEER_SNAPSHOT_END:
        CREATE_INNER(wire->snapshot_end, empty);
        break;
    case PEER_FORWARD:
        MAP_MESSAGE(forward, forward);
        break;
    case PEER_RESEND:
    case PEER_HEARTBEATS:
    case PEER_HEARTBEAT_ACKS:
        MAP_MESSAGE(heartbeats, sessions);
        break;
    case PEER_BARRIER:
    case PEER_BARRIER_DONE:
        MAP_MESSAGE(barrier, barrier);
        break;
    case PEER_CLOCK:
        MAP_MESSAGE(clock, peer_clock);
        break;
    }
}

/* --- encoding and decoding --- */

static const struct format peer_message_format = {
    .descriptor = &pact__peer_message__descriptor, .map = map_peer_message, .limit = LIMIT_MESSAGE_BYTES};

int encode_peer_message(const struct peer_message *message, struct buffer *to)
{
    const int err = form_check_peer_message(message);
    return err != ERR_OK ? err : format_encode(&peer_message_format, message, to);
}

int decode_peer_message(struct bytes from, struct arena *arena, struct peer_message *message)
{
    *message = (struct peer_message){0};
    const int err = format_decode(&peer_message_format, from, arena, message);
    return err != ERR_OK ? err : form_check_peer_message(message);
}
