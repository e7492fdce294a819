/* An archive from `pactctl export` is imported unchanged. An archive that no export could have written is refused
 * before anything is created. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <archive.h>
#include <archive_entry.h>

#include "fs/pactctl/tar/tar.h"
#include "tests/support/state_client.h"
#include "tests/support/tar_tree.h"

enum { TEXT_BYTES = 8192 };

/* --- trees --- */

static struct state *through_an_archive(const struct story *story)
{
    char text[TEXT_BYTES];
    FILE *archive = tar_tree_export(story->state);
    struct state *state = tar_tree_import(archive, text, sizeof text);
    fclose(archive);
    if (state == NULL)
        fail_msg("%s", text);
    return state;
}

static const struct node *found(const struct state *state, const char *path)
{
    int code;
    const struct node *node = state_find(state, story_at(path), &code);
    assert_non_null(node);
    return node;
}

static void test_names_of_attributes(void **data)
{
    static const char *const names[] = {"user.plain", "user.a note", "user.50%25", "user.Gr\xc3\xbc\xc3\x9f\x65",
                                        "user.a=b"};
    struct story *story = story_new();
    (void)data;
    story_version(story, STATE_VERSION);
    assert_int_equal(story_make(story, "top", KIND_DIRECTORY), ERR_OK);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct op_xattr op = {.at = story_at("top"), .name = {names[i], strlen(names[i])}, .value = {"1", 1}};
        assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_XATTR, .xattr = op}), ERR_OK);
    }
    struct state *copy = through_an_archive(story);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct bytes name, value;
        bool is_there = false;
        for (size_t at = 0; node_xattr_at(found(copy, "top"), at, &name, &value); at++)
            is_there |= name.len == strlen(names[i]) && memcmp(name.at, names[i], name.len) == 0;
        if (!is_there)
            fail_msg("%s is missing", names[i]);
    }
    state_free(copy);
    story_free(story);
}

static void test_clients_znodes_in_a_directory(void **data)
{
    struct story *story = story_new();
    struct node_stat stat;
    (void)data;
    story_version(story, STATE_VERSION);
    assert_int_equal(story_make(story, "top", KIND_DIRECTORY), ERR_OK);
    client_session(story, 1, "world:anyone");
    story->session = 0;
    assert_int_equal(client_make(story, "top/one", "1"), ERR_OK);
    assert_int_equal(client_make(story, "top/two", "2"), ERR_OK);
    const uint32_t before = story_stat(story, "top").cversion;
    struct state *copy = through_an_archive(story);
    node_stat(found(copy, "top"), &stat);
    assert_int_equal(stat.cversion, before);
    state_free(copy);
    story_free(story);
}

/* --- archives --- */

struct member {
    const char *path;
    unsigned type;
    const char *link; /* a hard link's file */
    const char *xattr;
    const char *stat; /* the value of user.pact.stat, if the member should look as if pactctl wrote it */
};

/* Returns an archive of the members. A member without a path ends the list. */
static FILE *archive_of(const struct member *members)
{
    FILE *file = tar_tree_file();
    struct archive *archive = archive_write_new();
    assert_int_equal(archive_write_set_format_pax(archive), ARCHIVE_OK);
    assert_int_equal(archive_write_set_options(archive, "xattrheader=SCHILY"), ARCHIVE_OK);
    assert_int_equal(archive_write_open_FILE(archive, file), ARCHIVE_OK);
    for (; members->path != NULL; members++) {
        struct archive_entry *entry = archive_entry_new();
        archive_entry_copy_pathname(entry, members->path);
        archive_entry_set_mode(entry, members->type | 0644);
        archive_entry_set_size(entry, 0);
        if (members->link != NULL)
            archive_entry_copy_hardlink(entry, members->link);
        if (members->xattr != NULL)
            archive_entry_xattr_add_entry(entry, members->xattr, "1", 1);
        if (members->stat != NULL)
            archive_entry_xattr_add_entry(entry, TAR_STAT, members->stat, strlen(members->stat));
        assert_int_equal(archive_write_header(archive, entry), ARCHIVE_OK);
        archive_entry_free(entry);
    }
    assert_int_equal(archive_write_free(archive), ARCHIVE_OK);
    return file;
}

static void expect_refusal(const struct member *members, const char *why)
{
    char text[TEXT_BYTES] = "";
    FILE *archive = archive_of(members);
    struct tar tar = {0};
    char path[64];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(archive));
    struct tar_input *input = tar_input_open(path);
    assert_false(tar_read(input, &tar, text, sizeof text));
    tar_input_close(input);
    if (strstr(text, why) == NULL)
        fail_msg("'%s' in place of '%s'", text, why);
    tar_free(&tar);
    fclose(archive);
}

static void test_a_link_to_itself(void **data)
{
    (void)data;
    expect_refusal((struct member[]){{.path = "a", .type = AE_IFREG, .link = "a"}, {0}},
                   "a hard link to a file that is not in the archive before it");
}

static void test_links_in_a_circle_are_one_file(void **data)
{
    char text[TEXT_BYTES];
    struct node_stat stat;
    (void)data;
    FILE *archive = archive_of((struct member[]){{.path = "a", .type = AE_IFREG},
                                                 {.path = "b", .type = AE_IFREG, .link = "a"},
                                                 {.path = "a", .type = AE_IFREG, .link = "b"},
                                                 {0}});
    struct state *state = tar_tree_import(archive, text, sizeof text);
    fclose(archive);
    if (state == NULL)
        fail_msg("%s", text);
    node_stat(found(state, "top/a"), &stat);
    assert_int_equal(stat.names, 2);
    state_free(state);
}

static void test_a_file_as_the_top(void **data)
{
    (void)data;
    expect_refusal((struct member[]){{.path = ".", .type = AE_IFREG}, {0}}, "the top of an archive is a directory");
}

static void test_data_of_a_directory_in_a_file(void **data)
{
    (void)data;
    expect_refusal((struct member[]){{.path = "a", .type = AE_IFREG, .xattr = TAR_DATA, .stat = "version=1"}, {0}},
                   "is for directories");
}

/* Each directory on the way is a znode with a path of its own: 1 MiB of path would take gigabytes. */
static void test_a_path_without_end(void **data)
{
    enum { LEVELS = 100000 };
    char *path = malloc(2 * LEVELS + 1);
    (void)data;
    assert_non_null(path);
    for (size_t i = 0; i < LEVELS; i++)
        memcpy(path + 2 * i, "a/", 3);
    expect_refusal((struct member[]){{.path = path, .type = AE_IFDIR}, {0}}, "longer than any path here");
    free(path);
}

/* GNU tar --xattrs also stores the attributes that a mount computes, beside those that users have set. */
static void test_attributes_that_a_mount_computes(void **data)
{
    char text[TEXT_BYTES];
    struct bytes name, value;
    (void)data;
    FILE *archive = archive_of((struct member[]){{.path = "a", .type = AE_IFREG, .xattr = "user.pact.version"},
                                                 {.path = "b", .type = AE_IFREG, .xattr = "user.note"},
                                                 {0}});
    struct state *state = tar_tree_import(archive, text, sizeof text);
    fclose(archive);
    if (state == NULL)
        fail_msg("%s", text);
    assert_false(node_xattr_at(found(state, "top/a"), 0, &name, &value));
    assert_true(node_xattr_at(found(state, "top/b"), 0, &name, &value));
    state_free(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_of_attributes), cmocka_unit_test(test_clients_znodes_in_a_directory),
        cmocka_unit_test(test_a_link_to_itself),    cmocka_unit_test(test_links_in_a_circle_are_one_file),
        cmocka_unit_test(test_a_file_as_the_top),   cmocka_unit_test(test_data_of_a_directory_in_a_file),
        cmocka_unit_test(test_a_path_without_end),  cmocka_unit_test(test_attributes_that_a_mount_computes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
