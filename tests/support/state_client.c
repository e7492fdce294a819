#include "tests/support/state_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/state_check.h"
#include "replica/state/load/loader.h"
#include "tests/support/state_workload.h"

static struct bytes text_bytes(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

uint64_t client_session(struct story *story, uint8_t nonce, const char *id)
{
    struct request request = {.kind = OP_CREATE_SESSION};
    request.create_session = (struct op_create_session){
        .nonce = {nonce}, .timeout_ms = 10000, .host = {"zk", 2}, .ids = {id, strlen(id) + 1}};
    story->session = 0;
    assert_int_equal(story_apply(story, request), ERR_OK);
    return story->session = story->result.id;
}

struct request client_create(const char *path, const char *text, struct bytes acl)
{
    struct request request = {.kind = OP_CREATE};
    request.create = (struct op_create){.at = story_at(path),
                                        .kind = KIND_DIRECTORY,
                                        .any_kind = true,
                                        .mode = 0755,
                                        .data = text_bytes(text == NULL ? "" : text),
                                        .no_data = text == NULL,
                                        .acl = acl};
    return request;
}

int client_make_for(struct story *story, const char *path, const char *text, struct bytes acl)
{
    return story_apply(story, client_create(path, text, acl));
}

int client_make(struct story *story, const char *path, const char *text)
{
    return client_make_for(story, path, text, acl_of("rwcda world:anyone"));
}

int client_set_acl(struct story *story, const char *path, struct bytes acl, uint32_t others)
{
    struct op_set_acl op = {.at = story_at(path), .aversion = NO_VERSION_CHECK, .acl = acl, .others = others};
    return story_apply(story, (struct request){.kind = OP_SET_ACL, .set_acl = op});
}

static const char letters[] = "rwcda"; /* in the order of the bits */

struct bytes acl_of(const char *text)
{
    static uint8_t lists[4][LIMIT_ACL_BYTES];
    static unsigned turn;
    uint8_t *list = lists[turn++ % 4];
    size_t len = 0;
    while (*text != '\0') {
        unsigned perms = 0;
        for (; *text != ' '; text++)
            perms |= 1u << (strchr(letters, *text) - letters);
        const char *scheme = text + 1, *colon = strchr(scheme, ':'), *end = strchr(colon, ',');
        if (end == NULL)
            end = colon + strlen(colon);
        assert_true(acl_add(list, &len, perms, (struct bytes){scheme, (size_t)(colon - scheme)},
                            (struct bytes){colon + 1, (size_t)(end - colon) - 1}));
        text = *end == '\0' ? end : end + 2;
    }
    return (struct bytes){list, len};
}

const char *story_acl(const struct story *story, const char *path)
{
    static char text[4096];
    int code;
    size_t len = 0;
    const struct node *node = state_find(story->state, story_at(path), &code);
    assert_non_null(node);
    struct bytes acl = node_acl(node);
    text[0] = '\0';
    for (struct acl_item item; acl_next(&acl, &item);) {
        char perms[sizeof letters] = "";
        for (unsigned bit = 0, count = 0; letters[bit] != '\0'; bit++)
            if (item.perms & 1u << bit)
                perms[count++] = letters[bit];
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s %.*s", len == 0 ? "" : ", ", perms,
                                (int)item.id.len, (const char *)item.id.at);
        assert_true(len < sizeof text);
    }
    return text;
}

void story_reload(struct story *story)
{
    struct snapshot_cursor *cursor = snapshot_begin(story->state);
    struct snapshot_loader *loader = loader_new();
    struct state *loaded;
    uint8_t part[1000];
    for (size_t len; (len = snapshot_read(cursor, part, sizeof part)) > 0;)
        assert_int_equal(loader_feed(loader, part, len), ERR_OK);
    snapshot_end(cursor);
    assert_int_equal(loader_finish(loader, &loaded), ERR_OK);
    assert_true(state_digest(loaded) == state_digest(story->state));
    assert_true(state_digest_recompute(loaded) == state_digest(loaded));
    char *before = state_dump(story->state, false), *after = state_dump(loaded, false);
    assert_string_equal(before, after);
    free(before);
    free(after);
    state_free(story->state);
    story->state = loaded;
}
