/*
 * Pins the bytes of each kind of request, entry, message and audit item. The codec lists a field once for both
 * directions, so a round trip would not show that two fields have changed places. Released programs read and write
 * these bytes, so never change a row. A new field or a new kind gets a new row.
 *
 * Where possible, a field's value is its number in pact.proto. The rows are in read-only memory, so the test also
 * crashes if packing writes to its input.
 */
#include "proto/audit.h"
#include "tests/support/sample.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <sodium.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* clang-format would give each field a line of its own. */
/* clang-format off */
#define TEXT(number)  {#number, sizeof #number - 1}
#define KEY(number)   {(const uint8_t[PRINCIPAL_KEY_BYTES]){number}, PRINCIPAL_KEY_BYTES}
#define WHERE(number) {number, TEXT(number)}

static const uint64_t numbers[] = {1, 300};
static const struct bytes texts[] = {TEXT(1), TEXT(2)};
static const struct edit edit = {.kind = EDIT_PUT, .offset = 2, .data = TEXT(3)};
static const struct request op = {.kind = OP_CHECK, .check = {.at = WHERE(1)}};
static const struct subscribe_item subscribe_item = {.kind = SUBSCRIBE_NODE, .id = 2, .path = TEXT(3), .number = 4};
static const struct message_member member = {.id = 1, .role = TEXT(2), .address = TEXT(3), .zxid = 4, .lag = -5,
    .reachable = true, .state_version_max = 7, .tree_room_bytes = 9, .slow = 10, .delay_ms = 11,
    .cut_links = {{0, 12}}, .without_vote = true};
static const struct audit_gap audit_gap = {.owner = TEXT(1), .after = 2, .last = 3, .last_ns = -4};

static const struct {
    struct request value;
    const char *hex;
} requests[] = {
    {{.kind = OP_NOOP, .drafted = 20, .beside_draft = true}, "1a00a00114f00101"},
    {{.kind = OP_CREATE, .create = {.at = WHERE(1), .kind = KIND_FILE, .mode = 3, .uid = 4, .gid = 5,
      .lifetime = {.sequential = true, .sequence_at = 2, .ephemeral = true, .container = true, .ttl_ms = 5},
      .unborn = true, .open_existing = true, .data = TEXT(9), .any_kind = true, .no_data = true, .acl = TEXT(12),
      .backup_id = 13, .for_lock = true, .long_name = TEXT(15)}},
     "0a340a320a0508011201311002180320042805320a08011002180120012805380140014a01395001580162023132680d70017a023135"},
    {{.kind = OP_DELETE, .delete = {.at = WHERE(1), .type = DELETE_DIRECTORY, .version = -3, .expect_id = 4,
      .expect_zxid = 5}},
     "0a11120f0a0508011201311002180520042805"},
    {{.kind = OP_WRITE, .write = {.at = WHERE(1), .version = -2, .edits = &edit, .count = 1, .end = WRITE_CLOSES,
      .mtime_ns = -5, .ctime_ns = -6, .base.id = 7, .base.mzxid = 8}},
     "0a1e1a1c0a05080112013110031a07080110021a013320022809300b38074008"},
    {{.kind = OP_SET_ATTR, .set_attr = {.at = WHERE(1), .aversion = -2, .mask = 3, .mode = 4, .uid = 5, .gid = 6,
      .atime_ns = -7, .mtime_ns = -8, .ctime_ns = -9}},
     "0a1922170a05080112013110031803200428053006380d400f4811"},
    {{.kind = OP_RENAME, .rename = {.from = WHERE(1), .to = WHERE(2), .flag = RENAME_SWAP,
      .lifetime = {.ephemeral = true}, .expect_from_id = 5, .user.root = 6, .user.uid = 7, .user.gid = 8,
      .user.groups = TEXT(9), .backup_id = 10}},
     "0a232a210a0508011201311205080212013218022202180128053006380740084a0139500a"},
    {{.kind = OP_SET_XATTR, .xattr = {.at = WHERE(1), .name = TEXT(2), .value = TEXT(3), .flag = XATTR_MUST_CREATE}},
     "0a11320f0a0508011201311201321a01332001"},
    {{.kind = OP_REMOVE_XATTR, .xattr = {.at = WHERE(1), .name = TEXT(2)}}, "0a0c3a0a0a050801120131120132"},
    {{.kind = OP_SET_POLICY, .set_policy = {.at = WHERE(1), .policy = TEXT(2)}}, "0a0c420a0a050801120131120132"},
    {{.kind = OP_SET_QUOTA, .set_quota = {.at = WHERE(1), .max_bytes = 2, .max_nodes = 3}},
     "0a0d4a0b0a05080112013110021803"},
    {{.kind = OP_CHECK, .check = {.at = WHERE(1), .version = -2, .must_not_exist = true, .expect_id = 4,
      .since_zxid = 5, .unchanged = TEXT(6)}},
     "0a1452120a0508011201311003180120042805320136"},
    {{.kind = OP_MULTI, .multi = {.ops = &op, .count = 1}}, "120b0a0952070a050801120131"},
    {{.kind = OP_CREATE_SESSION, .create_session = {.nonce = {1}, .secret_hash = {2}, .timeout_ms = 3, .host = TEXT(4),
      .pid = 5, .ids = TEXT(6), .principal = 7, .host_id = 8, .least_id = 9}},
     "22440a10010000000000000000000000000000001220020000000000000000000000000000000000000000000000000000000000000018"
     "032201342805320136380740084809"},
    {{.kind = OP_CLOSE_SESSION, .close_session = {.session = 1, .reason = CLOSE_EXPIRED}}, "2a0408011002"},
    {{.kind = OP_SET_STATE_VERSION, .state_version = 6}, "3006"},
    {{.kind = OP_SET_CLUSTER, .set_cluster = {{7}}}, "3a1007000000000000000000000000000000"},
    {{.kind = OP_SET_MEMBER, .set_member = {.id = 1, .incarnation = {2}}},
     "42140801121002000000000000000000000000000000"},
    {{.kind = OP_LOCK, .lock = {.id = 1, .space = LOCK_POSIX, .exclusive = true, .wait = true, .owner = 5, .handle = 6,
      .start = 7, .end = 8, .pid = 9, .command = TEXT(10), .nested = true}},
     "4a18080110021801200128053006380740084809520231305801"},
    {{.kind = OP_UNLOCK, .unlock = {.id = 1, .scope = UNLOCK_HANDLE, .space = LOCK_POSIX, .owner = 4, .handle = 5,
      .start = 6, .end = 7, .lock = 8}},
     "521008011003180220042805300638074008"},
    {{.kind = OP_LINK, .link = {.of = WHERE(1), .at = WHERE(2)}}, "0a119a010e0a05080112013112050802120132"},
    {{.kind = OP_SET_ACL, .set_acl = {.at = WHERE(1), .aversion = -2, .acl = TEXT(3), .others = 4}},
     "0a11a2010e0a05080112013110031a01332004"},
    {{.kind = OP_RESTORE, .restore = {.create = {.at = WHERE(1), .kind = KIND_FILE}, .replace = true, .version = 3,
      .aversion = 4, .cversion = 5, .sequence = 6, .btime_ns = -7, .data_mtime_ns = -8}},
     "0a1caa01190a090a050801120131100210011803200428053006380d400f"},
    {{.kind = OP_TAKE_SESSION, .take_session = {.session = 1, .timeout_ms = 2, .ids = TEXT(3), .taker = 4,
      .principal = 5}},
     "5a12080110021a01332104000000000000002805"},
    {{.kind = OP_ADD_ID, .add_id = {.ids = TEXT(12)}}, "62023132"},
    {{.kind = OP_ADD_ID, .add_id = {.ids = TEXT(1), .principal = 2}}, "9201050a01311002"},
    {{.kind = OP_GRANT, .grant = {.name = TEXT(1), .at = WHERE(2), .write = true, .fixed = true, .uid = 5, .gid = 6,
      .key = KEY(7)}},
     "6a340a01311205080212013218012001280530063a200700000000000000000000000000000000000000000000000000000000000000"},
    {{.kind = OP_REVOKE, .revoke = {.name = TEXT(1), .at = WHERE(2)}}, "720a0a013112050802120132"},
    {{.kind = OP_REVOKE, .revoke = {.name = TEXT(1)}}, "72030a0131"},
    {{.kind = OP_REKEY, .rekey = {.name = TEXT(1), .key = KEY(2), .ended_under[0] = 3, .ended_under[1] = 4}},
     "7a290a01311220020000000000000000000000000000000000000000000000000000000000000018032004"},
    {{.kind = OP_SET_MEMBERS, .set_members = {.change = MEMBER_ADD, .id = 2, .place = TEXT(3), .observes = true,
      .code = 5, .list = TEXT(6)}},
     "82010e080110021a013320012805320136"},
    {{.kind = OP_SET_LIMITS, .set_limits = {.mask = 1, .tree_bytes = 2, .tree_default_bytes = 3, .file_bytes = 4}},
     "8a01080801100218032004"},
    {{.kind = OP_DRAFT, .draft = {.size = 1, .offset = 2, .data = TEXT(3)}}, "9a0107080110021a0133"},
    {{.kind = OP_RESULT, .result = {.code = 1, .failed = 2, .id = 3, .draft_size = 4}}, "aa01080801100218032004"},
    {{.kind = OP_CREDENTIAL, .credential = {.action = CREDENTIAL_INVITE, .id = 2, .name = TEXT(3), .key = KEY(4),
      .seal = KEY(5), .once = true, .lifetime_ms = 7, .exact_name = true, .replica = 9, .session = 10,
      .address = TEXT(11), .release = TEXT(12), .under = 13, .host_name = 14, .machine = 15, .copied_from = 16,
      .has_only_own_key = true}},
     "b20169080110021a0133222004000000000000000000000000000000000000000000000000000000000000002a20050000000000000000"
     "00000000000000000000000000000000000000000000003001380740014809500a5a02313162023132680d700e780f800110880101"},
};

static const struct {
    struct entry value;
    const char *hex;
} entries[] = {
    {{.zxid = 1, .stamp_ns = -2, .session = 3, .number = 4, .awaited = 5, .has_base = true, .base = {.offset_ns = -1,
      .boot = 2, .boot_stamp_ns = -3}, .author = {1, 2, "3"}},
     "0801100318032004280532021a003a14080111020000000000000019fdffffffffffffff4207080110021a0133"},
    {{.zxid = 1}, "080132021a00"},
};

static const struct {
    struct message value;
    const char *hex;
} messages[] = {
    {{.kind = MESSAGE_ATTACH, .attach = {.state_version_min = 1, .state_version_max = 2, .cluster = {3}, .applied = 4,
      .observer = true, .session = 6, .nonce = {7}, .secret = {8}, .timeout_ms = 9, .host = TEXT(10), .pid = 11,
      .seen = 12, .stamp_ns = -13, .view = true, .reads = true, .past_zxid = 16, .past_ns = -17, .knows_withheld = true,
      .knows_principal = true, .knows_content = true, .bodies_from = 21, .begins_thin = true, .release = TEXT(30)}},
     "0a6a080110021a10030000000000000000000000000000002004280130063a100700000000000000000000000000000042100800000000"
     "0000000000000000000000480952023130580b600c681970017801800110880121900101980101a00101a80115b00101f201023330"},
    {{.kind = MESSAGE_ATTACHED, .attached = {.cluster = {1}, .session = 2, .timeout_ms = 3, .commit = 4,
      .snapshot = true, .replica = 6, .leader = 7, .view = true, .reads = true, .judged = true, .knows_content = true}},
     "12260a10010000000000000000000000000000001002180320042801300638074001480150015801"},
    {{.kind = MESSAGE_REFUSED, .refused = {.code = 1, .text = TEXT(2), .has_new_key = true}}, "1a0708011201321801"},
    {{.kind = MESSAGE_SNAPSHOT_BEGIN, .snapshot_begin = {.zxid = 1, .nodes = 2}}, "220408011002"},
    {{.kind = MESSAGE_SNAPSHOT_CHUNK, .chunk = TEXT(5)}, "2a0135"},
    {{.kind = MESSAGE_SNAPSHOT_END}, "3200"},
    {{.kind = MESSAGE_SUBMIT, .submit = {.number = 1, .awaited = 2, .request = TEXT(3), .author = {1, 2, "3"}}},
     "4210080110021a01332207080110021a0133"},
    {{.kind = MESSAGE_HEARTBEAT, .heartbeat = {.sent_ms = 1, .applied = 2, .refusing = true, .commit = 4,
      .lags = true}},
     "4a0a08011002180120042801"},
    {{.kind = MESSAGE_HEARTBEAT_ACK, .heartbeat = {.sent_ms = 1}}, "52020801"},
    {{.kind = MESSAGE_SYNC, .sync = {.id = 1, .zxid = 2}}, "5a0408011002"},
    {{.kind = MESSAGE_SYNCED, .sync = {.id = 1, .zxid = 2}}, "620408011002"},
    {{.kind = MESSAGE_STATUS}, "6a00"},
    {{.kind = MESSAGE_STATUS_REPLY, .status = {.min_protocol = 3}}, "7215221000000000000000000000000000000000d00103"},
    {{.kind = MESSAGE_STATUS_REPLY, .status = {.replica = 1, .leader = 2, .epoch = 3, .cluster = {4}, .zxid = 5,
      .digest = 6, .nodes = 7, .data_bytes = 8, .sessions = 9, .mounts = 10, .state_version = 11, .log_bytes = 12,
      .snapshot_zxid = 13, .uptime_ms = 14, .version = TEXT(15), .members = &member, .member_count = 1,
      .notice = TEXT(17), .members_zxid = 18, .queries = 19, .tree_bytes = 20, .tree_limit_bytes = 21,
      .tree_default_bytes = 22, .tree_limit_is_set = true, .zookeeper = 24, .file_limit_bytes = 25}},
     "726c08011002180322100400000000000000000000000000000028053006380740084809500a580b600c680d700e7a02313582011c0801"
     "1201321a013320042809300138074809500a580b6202000c78018a01023137900112980113a00114a80115b00116b80101c00118c8"
     "0119"},
    {{.kind = MESSAGE_RESEND}, "7a00"},
    {{.kind = MESSAGE_DETACH}, "820100"},
    {{.kind = MESSAGE_DETACHED}, "8a0100"},
    {{.kind = MESSAGE_QUERY, .query = {.id = 1, .seen = 2, .query.kind = QUERY_LOCKS, .query.at = WHERE(4),
      .query.depth = 5, .query.detail = TELL_CONTENT, .query.moment.zxid = 7, .query.moment.ns = -8,
      .query.max_bytes = 9, .query.way_from = 16, .query.skip = 17, .query.follows = true}},
     "9201290801100218032205080412013428053002380740f8ffffffffffffffff014809800110880111900101"},
    {{.kind = MESSAGE_ANSWER, .answer = {.id = 1, .code = 2, .zxid = 3, .last = true, .records = TEXT(5)}},
     "9a010b08011002180320012a0135"},
    {{.kind = MESSAGE_SUBSCRIBE, .subscribe = {.list = &subscribe_item, .count = 1, .held = numbers, .held_count = 2,
      .held_zxid = 3}},
     "a201120a09080110021a01332004120301ac021803"},
    {{.kind = MESSAGE_UNSUBSCRIBE, .unsubscribe = {.ids = numbers, .count = 2, .content_at = 2}},
     "aa01070a0301ac021002"},
    {{.kind = MESSAGE_RECORDS, .chunk = TEXT(22)}, "b201023232"},
};

static const struct {
    struct peer_message value;
    const char *hex;
} peer_messages[] = {
    {{.kind = PEER_HELLO, .hello = {.id = 1, .cluster = {2}, .identity = {3}, .members = TEXT(4),
      .state_version_min = 5, .state_version_max = 6, .state_version = 7, .version = TEXT(8), .list = TEXT(9),
      .list_zxid = 10, .leader = 11, .last_zxid = 12, .adopts = true, .recovers = true, .sends_beacons = true,
      .switched = {.origin_zxid = 16, .is_pending = true, .keeps_way_back = true, .digest = 19, .cluster_hash = 20,
      .seat.server = 21, .seat.votes = true, .seat.quorum = 23, .seat.voters = 24, .seat.keys_zxid = 25,
      .keys_digest = 26}}},
     "0a7e08011210020000000000000000000000000000001a10030000000000000000000000000000002201342805300638074201384a0139"
     "500a580b600c68017001780180011088010190010199011300000000000000a1011400000000000000a80115b00101b80117c101180000"
     "0000000000c80119d1011a00000000000000"},
    {{.kind = PEER_REFUSED, .refused = {.code = 1, .text = TEXT(2)}}, "12050801120132"},
    {{.kind = PEER_ZAB, .stamp_ns = -14, .zab = {.kind = ZAB_VOTE, .voter = true, .epoch = 3, .zxid = 4, .round = 5,
      .role = ZAB_FOLLOWING, .vote.leader = 7, .vote.epoch = 8, .vote.zxid = 9, .fresh = true, .sync = ZAB_SNAP,
      .previous = 12, .first = 13, .last = 14, .count = 15, .sent_ms = 16, .echo_ms = 17, .sync_ms = 18,
      .stands_back = true, .slow_link = true, .delay_ms = 21}},
     "1a3008011001180320042805300238074008480950015803600c680d700e780f800110880111900112980101a00101a80115701b"},
    {{.kind = PEER_ENTRIES, .entries = {.zab = {.kind = ZAB_ENTRIES, .count = 2}, .list = texts, .count = 2}},
     "220c0a0408097802120131120132"},
    {{.kind = PEER_SNAPSHOT_CHUNK, .chunk = TEXT(5)}, "2a0135"},
    {{.kind = PEER_SNAPSHOT_END}, "3200"},
    {{.kind = PEER_FORWARD, .forward = {.session = 1, .number = 2, .awaited = 3, .request = TEXT(4),
      .author = {1, 2, "3"}}},
     "3a120801100218032201342a07080110021a0133"},
    {{.kind = PEER_RESEND, .heartbeats = {.tag = 1}}, "42020801"},
    {{.kind = PEER_HEARTBEATS, .heartbeats = {.tag = 1, .sessions = numbers, .count = 2, .refusing = true}},
     "4a090801120301ac021801"},
    {{.kind = PEER_HEARTBEAT_ACKS, .heartbeats = {.tag = 1}}, "52020801"},
    {{.kind = PEER_BARRIER, .barrier = {.tag = 1, .zxid = 2}}, "5a0408011002"},
    {{.kind = PEER_BARRIER_DONE, .barrier = {.tag = 1, .zxid = 2}}, "620408011002"},
    {{.kind = PEER_STATUS, .chunk = TEXT(13)}, "6a023133"},
    {{.kind = PEER_CLOCK, .clock = {.wall_ns = -1, .stamp_ns = -2, .sent_ns = 3, .echo_ns = 4}},
     "7a1609ffffffffffffffff11feffffffffffffff18032004"},
};

static const struct {
    struct audit_item value;
    const char *hex;
} audit_items[] = {
    {{.change = {.zxid = 1, .time_ns = -2, .event = AUDIT_DELETED, .kind = KIND_FILE, .exchange = true, .path = TEXT(6),
      .to = TEXT(7), .subject = TEXT(8), .detail = TEXT(9), .cause = CAUSE_TTL, .session = 11, .principal = TEXT(12),
      .host = TEXT(13), .ids = TEXT(14), .author = {1, 2, "3"}, .is_host_verified = true}},
     "3b0000000a39080111feffffffffffffff1805200228013201363a01374201384a01395001580b620231326a023133720231347a070801"
     "10021a0133800101"},
    {{.is_end = true, .end = {.zxid = 1, .skip = 2, .newest = 3, .oldest = 4, .oldest_ns = -5, .gaps = &audit_gap,
      .gap_count = 1}},
     "250000001223080110021803200429fbffffffffffffff32100a01311002180321fcffffffffffffff"},
};
/* clang-format on */

static struct arena *arena;
static struct buffer buffer;

static int setup(void **state)
{
    (void)state;
    arena = arena_new();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_free(arena);
    buffer_free(&buffer);
    return 0;
}

/* Checks the buffer's contents and empties the buffer. The result is valid until the buffer is filled again. */
static struct bytes take_encoded(const char *expected)
{
    char hex[1024];
    const struct bytes encoded = {buffer.at, buffer.len};
    assert_true(2 * buffer.len < sizeof hex);
    assert_string_equal(sodium_bin2hex(hex, sizeof hex, buffer.at, buffer.len), expected);
    buffer.len = 0;
    return encoded;
}

/* Each test encodes the decoded value again. The same bytes then show that decoding has restored each field. */

static void requests_keep_their_bytes(void **state)
{
    (void)state;
    uint64_t kinds = 0;
    for (size_t i = 0; i < COUNT(requests); i++) {
        struct request decoded;
        assert_int_equal(encode_request(&requests[i].value, &buffer), ERR_OK);
        assert_int_equal(decode_request(take_encoded(requests[i].hex), arena, &decoded), ERR_OK);
        assert_int_equal(encode_request(&decoded, &buffer), ERR_OK);
        take_encoded(requests[i].hex);
        kinds |= UINT64_C(1) << decoded.kind;
    }
    assert_int_equal(kinds, (UINT64_C(2) << SAMPLE_LAST_OP) - 1); /* Each kind has a row. */
}

static void entries_keep_their_bytes(void **state)
{
    (void)state;
    const struct bytes noop = {"\x1a\x00", 2};
    for (size_t i = 0; i < COUNT(entries); i++) {
        struct entry decoded;
        assert_int_equal(encode_entry(&entries[i].value, noop, &buffer), ERR_OK);
        assert_int_equal(decode_entry(take_encoded(entries[i].hex), arena, &decoded), ERR_OK);
        assert_int_equal(encode_entry(&decoded, noop, &buffer), ERR_OK);
        take_encoded(entries[i].hex);
    }
}

static void messages_keep_their_bytes(void **state)
{
    (void)state;
    for (size_t i = 0; i < COUNT(messages); i++) {
        struct message decoded;
        assert_int_equal(encode_message(&messages[i].value, &buffer), ERR_OK);
        assert_int_equal(decode_message(take_encoded(messages[i].hex), arena, &decoded), ERR_OK);
        assert_int_equal(encode_message(&decoded, &buffer), ERR_OK);
        take_encoded(messages[i].hex);
    }
}

static void peer_messages_keep_their_bytes(void **state)
{
    (void)state;
    for (size_t i = 0; i < COUNT(peer_messages); i++) {
        struct peer_message decoded;
        assert_int_equal(encode_peer_message(&peer_messages[i].value, &buffer), ERR_OK);
        assert_int_equal(decode_peer_message(take_encoded(peer_messages[i].hex), arena, &decoded), ERR_OK);
        assert_int_equal(encode_peer_message(&decoded, &buffer), ERR_OK);
        take_encoded(peer_messages[i].hex);
    }
}

static void audit_items_keep_their_bytes(void **state)
{
    (void)state;
    for (size_t i = 0; i < COUNT(audit_items); i++) {
        struct audit_item decoded;
        encode_audit_item(&audit_items[i].value, &buffer);
        struct bytes encoded = take_encoded(audit_items[i].hex);
        assert_int_equal(decode_audit_item(&encoded, arena, &decoded), ERR_OK);
        encode_audit_item(&decoded, &buffer);
        take_encoded(audit_items[i].hex);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_keep_their_bytes),    cmocka_unit_test(entries_keep_their_bytes),
        cmocka_unit_test(messages_keep_their_bytes),    cmocka_unit_test(peer_messages_keep_their_bytes),
        cmocka_unit_test(audit_items_keep_their_bytes),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
