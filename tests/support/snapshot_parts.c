#include "tests/support/snapshot_parts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/state_check.h"
#include "replica/state/load/loader.h"
#include "replica/state/snapshot.h"

struct story *sample_first_version(void)
{
    struct story *story = story_new();
    struct op_xattr xattr = {.at = story_at("d/f"), .name = {"user.a", 6}, .value = {"value", 5}};
    story_session(story, 1);
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "d/f", KIND_FILE);
    story_make(story, "d/e", KIND_DIRECTORY);
    story_make(story, "link", KIND_SYMLINK);
    story_make_as(story, "owned by a session", KIND_FILE, (struct lifetime){.ephemeral = true});
    story_make_as(story, "c", KIND_DIRECTORY, (struct lifetime){.container = true, .ttl_ms = 1000});
    story_write(story, "d/f", "some data of a file");
    story_apply(story, (struct request){.kind = OP_SET_XATTR, .xattr = xattr});
    story_apply(story, (struct request){.kind = OP_SET_POLICY, .set_policy = {story_at("d"), {"{owner}", 7}}});
    story_session(story, 2);
    story_make(story, "last", KIND_FILE);
    return story;
}

void story_set_member(struct story *story, uint32_t id, uint8_t incarnation)
{
    uint64_t session = story->session;
    struct request request = {.kind = OP_SET_MEMBER, .set_member = {id, {incarnation}}};
    story->session = 0;
    assert_int_equal(story_apply(story, request), ERR_OK);
    story->session = session;
}

static void lock(struct story *story, uint64_t session, struct op_lock op, int code)
{
    story->session = session;
    op.command = (struct bytes){"command", 7};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_LOCK, .lock = op}), code);
}

/* The locks are, in snapshot order: a holder of "d", a holder and a waiter of "d/f", and a holder of "last". */
static void lock_some(struct story *story)
{
    lock(story, 1, (struct op_lock){.id = 2, .space = LOCK_POSIX, .owner = 5, .end = 9}, ERR_OK);
    lock(story, 2, (struct op_lock){.id = 3, .space = LOCK_FLOCK, .exclusive = true, .end = UINT64_MAX}, ERR_OK);
    lock(story, 1, (struct op_lock){.id = 3, .space = LOCK_FLOCK, .wait = true, .end = UINT64_MAX}, ERR_LOCK_WAITS);
    lock(story, 2, (struct op_lock){.id = 8, .space = LOCK_POSIX, .exclusive = true, .end = 9}, ERR_OK);
}

struct story *sample_rich(void)
{
    struct story *story = sample_first_version();
    story_version(story, STATE_VERSION);
    story_set_member(story, 1, 10);
    story_set_member(story, 2, 20);
    lock_some(story);
    return story;
}

struct snapshot_parts parts_take(struct state *state)
{
    struct snapshot_parts parts = {.bytes = malloc(1 << 20)};
    struct snapshot_cursor *cursor = snapshot_begin(state);
    parts.len = snapshot_read(cursor, parts.bytes, 1 << 20);
    assert_int_equal(snapshot_read(cursor, parts.bytes, 1), 0);
    snapshot_end(cursor);
    for (size_t at = 0; at < parts.len;) {
        const uint8_t *frame = parts.bytes + at;
        size_t len = (size_t)(frame[0] | frame[1] << 8 | frame[2] << 16) + RECORD_FRAME_BYTES;
        parts.records[parts.count++] = (struct bytes){frame, len};
        at += len;
    }
    return parts;
}

int load_in_steps(const void *bytes, size_t len, size_t step, uint64_t *digest)
{
    struct snapshot_loader *loader = loader_new();
    struct state *state = NULL;
    int code = ERR_OK;
    for (size_t at = 0; at < len && code == ERR_OK; at += step)
        code = loader_feed(loader, (const uint8_t *)bytes + at, len - at < step ? len - at : step);
    if (code == ERR_OK)
        code = loader_finish(loader, &state);
    if (code != ERR_OK) {
        loader_free(loader);
        return code;
    }
    assert_null(state_check(state));
    *digest = state_digest(state);
    state_free(state);
    return code;
}

int parts_load(const struct snapshot_parts *parts, uint64_t *digest)
{
    uint8_t *bytes = malloc(1 << 20);
    size_t len = 0;
    for (size_t i = 0; i < parts->count; i++) {
        memcpy(bytes + len, parts->records[i].at, parts->records[i].len);
        len += parts->records[i].len;
    }
    int code = load_in_steps(bytes, len, len, digest);
    free(bytes);
    return code;
}

struct story *sample_of_clients(void)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION_CLIENTS);
    client_make(story, "f", "text");
    client_make_for(story, "g", "", acl_of("rw ip:10.0.0.1"));
    story_make(story, "s", KIND_SYMLINK);
    client_session(story, 1, "ip:10.0.0.1");
    return story;
}

void parts_put_number(uint8_t *at, size_t len, uint64_t value)
{
    for (size_t i = 0; i < len; i++, value >>= 8)
        at[i] = (uint8_t)value;
}
