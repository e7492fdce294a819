/* A view is given records that the test writes itself: very many, and some that no replica would send. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "replica/state/view.h"
#include "replica/view/view_read.h"
#include "tests/support/state_story.h"

static struct story *begin_story(void)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    return story;
}

static const struct node *child(const struct state *state, const char *name)
{
    return node_child(state, state_node(state, ROOT_ID), name, strlen(name));
}

/* Installs one step with this node of the story's tree. */
static void install(struct state *view, const struct story *story, const struct node *node)
{
    struct view_bytes records = {0};
    struct view_step step = {0};
    view_write_node(&records, node, VIEW_WHOLE, NULL);
    view_write_position(&records, story->state, 0, 0);
    assert_int_equal(view_install(view, (struct bytes){records.at, records.len}, &step), ERR_OK);
    view_step_free(&step);
    view_bytes_free(&records);
}

static void make_files(struct story *story, int count)
{
    enum { AT_ONCE = 250 };
    char names[AT_ONCE][16];
    struct request ops[AT_ONCE];
    for (int done = 0; done < count; done += AT_ONCE) {
        for (int i = 0; i < AT_ONCE; i++) {
            snprintf(names[i], sizeof names[i], "%d", done + i);
            ops[i] = (struct request){.kind = OP_CREATE, .create = {.at = story_at(names[i]), .kind = KIND_FILE}};
        }
        const struct request multi = {.kind = OP_MULTI, .multi = {.ops = ops, .count = AT_ONCE}};
        assert_int_equal(story_apply(story, multi), ERR_OK);
    }
}

/* On the way the view replaces its tables by larger ones. */
static void each_of_many_names_is_found(void **unused)
{
    enum { NAMES = 9000 };
    struct story *story = begin_story();
    struct state *view = view_new();
    const struct node *first, *node;
    size_t scanned = 0;
    (void)unused;
    make_files(story, NAMES);
    first = node_first_child(state_node(story->state, ROOT_ID));
    for (node = first; node; node = node_next_sibling(node))
        install(view, story, node);
    for (node = first; node; node = node_next_sibling(node)) {
        assert_non_null(child(view, node_name(node).at));
        assert_ptr_equal(child(view, node_name(node).at), state_node(view, node_own_id(node)));
    }
    for (uint64_t cursor = 0; state_each_name(view, &cursor);)
        scanned++;
    assert_int_equal(scanned, NAMES + 1);
    state_free(view);
    story_free(story);
}

/* In two trees the same file has the same two names, in the opposite order. */
static void a_hard_link_does_not_replace_its_file(void **unused)
{
    struct story *one = begin_story(), *other = begin_story();
    struct state *view = view_new();
    (void)unused;
    assert_int_equal(story_make(one, "a", KIND_FILE) | story_link(one, "a", "b"), ERR_OK);
    assert_int_equal(story_make(other, "b", KIND_FILE) | story_link(other, "b", "a"), ERR_OK);
    install(view, one, child(one->state, "a"));
    install(view, other, child(other->state, "a"));
    assert_non_null(child(view, "a"));
    assert_false(node_is_hard_link(child(view, "a")));
    assert_int_equal(state_names_here(view), 2);
    state_free(view);
    story_free(one);
    story_free(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_of_many_names_is_found),
        cmocka_unit_test(a_hard_link_does_not_replace_its_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
