/* In a mount's copy of a past directory, every received name is found again, and no other name is found. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "fs/mount/past/past_tree.h"
#include "replica/state/principal.h"
#include "tests/support/state_story.h"

enum { ROOM = 256 * KIB, FILES = 1000 };

static struct past_tree *tree_of(struct story *story, const char *path, int wanted)
{
    const struct query query = {
        .kind = QUERY_NODES, .at = story_at(path), .depth = QUERY_ALL_BELOW, .detail = TELL_CONTENT};
    struct past_tree *tree = NULL;
    char *room = malloc(ROOM);
    size_t len;
    bool last;
    int code;
    struct query_cursor *cursor = query_begin(story->state, PRINCIPAL_MOUNT, &query, &code);
    assert_non_null(cursor);
    assert_int_equal(query_read(cursor, room, ROOM, &len, &last), ERR_OK);
    assert_true(last);
    query_end(cursor);
    assert_int_equal(past_tree_new((struct bytes){room, len}, &tree), wanted);
    free(room); /* it was copied */
    return tree;
}

static uint32_t find(const struct past_tree *tree, const char *path)
{
    char copy[64];
    uint32_t at = 0;
    snprintf(copy, sizeof copy, "%s", path);
    for (char *rest = copy, *name; (name = strsep(&rest, "/")) != NULL;)
        at = past_tree_child(tree, at, name);
    return at;
}

static void all_names_are_found(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    char name[32];
    struct query_item item;
    uint32_t count;
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "d/deep", KIND_DIRECTORY);
    for (int i = 0; i < FILES; i++) {
        snprintf(name, sizeof name, "d/%d", i * 7919 % FILES);
        story_make(story, name, KIND_FILE);
        story_write(story, name, name);
    }
    story_make(story, "d/deep/file", KIND_FILE);
    assert_int_equal(story_link(story, "d/deep/file", "d/name"), ERR_OK);
    struct past_tree *tree = tree_of(story, "d", ERR_OK);
    assert_int_equal(past_tree_names(tree), FILES + 4);
    for (int i = 0; i < FILES; i++) {
        snprintf(name, sizeof name, "d/%d", i);
        const uint32_t at = past_tree_child(tree, 0, name + 2);
        assert_int_not_equal(at, 0);
        past_tree_get(tree, at, &item);
        assert_int_equal(item.node.data.len, strlen(name));
        assert_memory_equal(item.node.data.at, name, strlen(name));
        assert_int_equal(past_tree_parent(tree, at), 0);
    }
    const uint32_t *children = past_tree_children(tree, 0, &count);
    assert_int_equal(count, FILES + 2);
    assert_int_equal(children[0], past_tree_child(tree, 0, "0"));
    const uint32_t file = find(tree, "deep/file"), other = find(tree, "name");
    assert_int_not_equal(file, other);
    assert_int_equal(past_tree_node(tree, file), past_tree_node(tree, other));
    assert_int_equal(past_tree_parent(tree, file), find(tree, "deep"));
    assert_int_equal(find(tree, "none"), 0);
    assert_int_equal(past_tree_child(tree, file, "x"), 0);
    past_tree_unref(tree);
    story_free(story);
}

static void trees_differ_in_their_sums(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    story_session(story, 1);
    story_make(story, "d", KIND_DIRECTORY);
    struct past_tree *empty = tree_of(story, "d", ERR_OK), *again = tree_of(story, "d", ERR_OK);
    assert_true(past_tree_sum(empty) == past_tree_sum(again));
    story_make(story, "d/f", KIND_FILE);
    struct past_tree *more = tree_of(story, "d", ERR_OK);
    assert_true(past_tree_sum(empty) != past_tree_sum(more));
    assert_null(tree_of(story, "d/f", ERR_NO_NODE)); /* no directory */
    past_tree_unref(empty);
    past_tree_unref(again);
    past_tree_unref(more);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_names_are_found),
        cmocka_unit_test(trees_differ_in_their_sums),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
