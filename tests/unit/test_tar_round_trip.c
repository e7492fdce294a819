/* A tree comes back from its archive byte for byte, whatever its names, link targets and attribute names are, and
 * however deep it is. An archive that is cut off or damaged is refused. The trees come from seeds; SEED=N repeats one.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include <zlib.h>

#include "fs/pactctl/tar/tar_block.h"
#include "proto/base/memory.h"
#include "replica/state/apply/apply.h"
#include "tests/support/effort.h"
#include "tests/support/seed.h"
#include "tests/support/tar_tree.h"

enum { TEXT_BYTES = 8192, NAMES = 40, SMALL_STACK_BYTES = 256 * 1024 };

struct grower {
    struct state *state;
    uint64_t random;
    uint64_t directories[NAMES + 1], files[NAMES];
    size_t directory_count, file_count;
};

static uint64_t draw(struct grower *grower, uint64_t below)
{
    grower->random = grower->random * 6364136223846793005u + 1442695040888963407u;
    return (grower->random >> 32 | grower->random << 32) % below;
}

static uint64_t try_request(struct grower *grower, struct request request)
{
    struct result result;
    const struct entry entry = {.zxid = state_zxid(grower->state) + 1, .request = request};
    state_apply(grower->state, &entry, &result, NULL);
    return result.id;
}

static struct grower grower_new(uint64_t seed)
{
    struct grower grower = {.state = state_new(), .random = seed, .directory_count = 1};
    const struct op_create top = {.at = {ROOT_ID, {"top", 3}}, .kind = KIND_DIRECTORY, .mode = 0755};
    try_request(&grower, (struct request){.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION});
    grower.directories[0] = try_request(&grower, (struct request){.kind = OP_CREATE, .create = top});
    return grower;
}

/* Mixes any bytes but NUL with pieces that a converter or a parser could trip over. */
static struct bytes draw_text(struct grower *grower, char *to, size_t most)
{
    static const char *const pieces[] = {"e\xcc\x81", "\xc3\xa9", "\xe9", "%25", "%3D", "%41",
                                         "%",         "=",        "\n",   " ",   "."};
    const size_t len = 1 + draw(grower, draw(grower, 3) == 0 ? most : 12);
    const bool is_ascii = draw(grower, 4) == 0;
    for (size_t at = 0; at < len;) {
        const char *piece = pieces[draw(grower, sizeof pieces / sizeof *pieces)];
        if (is_ascii || draw(grower, 2) == 0)
            to[at++] = (char)(1 + draw(grower, is_ascii ? 127 : 255));
        else
            for (; *piece != '\0' && at < len; piece++)
                to[at++] = *piece;
    }
    return (struct bytes){to, len};
}

static struct bytes draw_data(struct grower *grower, size_t most)
{
    static uint8_t data[LIMIT_DATA_BYTES];
    const size_t len = draw(grower, 4) == 0 ? 0 : draw(grower, draw(grower, 100) == 0 ? most : 3000);
    for (size_t i = 0; i < len; i++)
        data[i] = (uint8_t)draw(grower, 256);
    return (struct bytes){data, len};
}

static int64_t draw_time(struct grower *grower)
{
    static const int64_t times[] = {0, -1, -1500000000, INT64_MIN, INT64_MAX, 1000000000};
    const uint64_t index = draw(grower, 2 * sizeof times / sizeof *times);
    return index < sizeof times / sizeof *times ? times[index] : (int64_t)draw(grower, UINT64_MAX);
}

static void grow_attributes(struct grower *grower, uint64_t id)
{
    char name[LIMIT_XATTR_NAME_BYTES] = "user.";
    for (uint64_t left = draw(grower, 4); left > 0; left--) {
        const size_t len =
            strlen("user.") + draw_text(grower, name + strlen("user."), sizeof name - strlen("user.")).len;
        const struct op_xattr op = {.at = {.id = id}, .name = {name, len}, .value = draw_data(grower, 60000)};
        try_request(grower, (struct request){.kind = OP_SET_XATTR, .xattr = op});
    }
    if (draw(grower, 3) == 0) {
        const struct op_set_policy policy = {{.id = id}, draw_text(grower, name, sizeof name)};
        try_request(grower, (struct request){.kind = OP_SET_POLICY, .set_policy = policy});
    }
    struct op_set_attr op = {.at = {.id = id}, .aversion = NO_VERSION_CHECK, .mask = ATTR_UID | ATTR_GID | ATTR_MTIME};
    op.mask |= draw(grower, 2) == 0 ? ATTR_ATIME : 0;
    op.uid = (uint32_t)draw(grower, UINT32_MAX);
    op.gid = (uint32_t)draw(grower, 1u << 22);
    op.atime_ns = draw_time(grower);
    op.mtime_ns = draw_time(grower);
    if (draw(grower, 4) != 0)
        try_request(grower, (struct request){.kind = OP_SET_ATTR, .set_attr = op});
}

/* A name that the tree refuses, such as one with a slash, adds nothing. */
static void grow_name(struct grower *grower)
{
    char name[LIMIT_NAME_BYTES], target[LIMIT_PATH_BYTES - 1];
    struct op_create op = {.at.id = grower->directories[draw(grower, grower->directory_count)]};
    op.at.path = draw_text(grower, name, sizeof name);
    if (grower->file_count > 0 && draw(grower, 6) == 0) {
        const struct op_link link = {{.id = grower->files[draw(grower, grower->file_count)]}, op.at};
        try_request(grower, (struct request){.kind = OP_LINK, .link = link});
        return;
    }
    op.kind = (enum node_kind)(KIND_DIRECTORY + draw(grower, 3));
    op.mode = (uint32_t)draw(grower, 010000);
    op.data = op.kind == KIND_SYMLINK ? draw_text(grower, target, sizeof target) : draw_data(grower, LIMIT_DATA_BYTES);
    const uint64_t id = try_request(grower, (struct request){.kind = OP_CREATE, .create = op});
    if (id == 0)
        return;
    if (op.kind == KIND_DIRECTORY)
        grower->directories[grower->directory_count++] = id;
    else
        grower->files[grower->file_count++] = id;
    grow_attributes(grower, id);
}

static struct state *grow_tree(uint64_t seed)
{
    struct grower grower = grower_new(seed);
    for (int i = 0; i < NAMES; i++)
        grow_name(&grower);
    return grower.state;
}

/* --- comparing --- */

static bool has_same_data(const struct node *a, const struct node *b)
{
    static uint8_t of_a[LIMIT_DATA_BYTES], of_b[LIMIT_DATA_BYTES];
    return bytes_equal((struct bytes){of_a, data_read(node_data(a), 0, of_a, sizeof of_a)},
                       (struct bytes){of_b, data_read(node_data(b), 0, of_b, sizeof of_b)});
}

static bool is_same_znode(const struct node *a, const struct node *b)
{
    struct node_stat x, y;
    node_stat(a, &x);
    node_stat(b, &y);
    return x.kind == y.kind && x.mode == y.mode && x.uid == y.uid && x.gid == y.gid && x.names == y.names &&
           x.mtime_ns == y.mtime_ns && x.atime_ns == y.atime_ns && x.btime_ns == y.btime_ns && x.version == y.version &&
           x.aversion == y.aversion && x.cversion == y.cversion && x.children == y.children && has_same_data(a, b) &&
           bytes_equal(node_xattrs(a), node_xattrs(b)) && bytes_equal(node_policy(a), node_policy(b));
}

/* Walks both trees in step, without recursion. */
static bool is_same_tree(const struct state *tree, const struct state *copy)
{
    const struct node *a = state_node(tree, ROOT_ID), *b = state_node(copy, ROOT_ID);
    for (;;) {
        const struct node *next = node_first_child(a);
        while (next == NULL && node_parent(tree, a) != NULL) {
            next = node_next_sibling(a);
            a = node_parent(tree, a);
            b = node_parent(copy, b);
        }
        if (next == NULL)
            return true;
        a = next;
        b = node_child(copy, b, node_name(a).at, node_name(a).len);
        if (b == NULL || !is_same_znode(a, b))
            return false;
    }
}

/* Returns what went wrong, or NULL. */
static void *round_trip(void *tree)
{
    static char text[TEXT_BYTES];
    FILE *archive = tar_tree_export(tree);
    struct state *copy = tar_tree_import(archive, text, sizeof text);
    fclose(archive);
    const bool is_same = copy != NULL && is_same_tree(tree, copy);
    if (copy != NULL)
        snprintf(text, sizeof text, "another tree came back");
    state_free(copy);
    return is_same ? NULL : text;
}

/* --- tests --- */

static void arbitrary_trees_come_back(void **data)
{
    const char *one = getenv("SEED");
    const uint64_t first = one != NULL ? strtoull(one, NULL, 10) : first_seed();
    const uint64_t seeds = one != NULL ? 1 : getenv("PACT_SOAK") != NULL ? 20000 : TIMES(200);
    (void)data;
    for (uint64_t seed = first; seed < first + seeds; seed++) {
        struct state *tree = grow_tree(seed);
        const char *wrong = round_trip(tree);
        state_free(tree);
        if (wrong != NULL)
            fail_msg("seed %llu: %s", (unsigned long long)seed, wrong);
    }
}

/* Its paths are longer than a request may name. On the small stack a recursion would overflow. */
static void a_deep_tree_comes_back(void **data)
{
    const unsigned deepest = getenv("PACT_SOAK") != NULL ? LIMIT_DEPTH : 400;
    struct grower grower = grower_new(1);
    struct op_create op = {.at = {grower.directories[0], {"a long name", 11}}, .kind = KIND_DIRECTORY, .mode = 0755};
    pthread_attr_t small;
    pthread_t thread;
    void *wrong;
    (void)data;
    for (unsigned depth = 1; depth < deepest - 1; depth++)
        op.at.id = try_request(&grower, (struct request){.kind = OP_CREATE, .create = op});
    op.kind = KIND_FILE;
    const struct op_link link = {{.id = try_request(&grower, (struct request){.kind = OP_CREATE, .create = op})},
                                 {grower.directories[0], {"b", 1}}};
    assert_int_not_equal(try_request(&grower, (struct request){.kind = OP_LINK, .link = link}), 0);
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, SMALL_STACK_BYTES);
    assert_int_equal(pthread_create(&thread, &small, round_trip, grower.state), 0);
    pthread_join(thread, &wrong);
    pthread_attr_destroy(&small);
    state_free(grower.state);
    if (wrong != NULL)
        fail_msg("%s", (const char *)wrong);
}

static bool is_taken(struct bytes archive)
{
    char text[TEXT_BYTES];
    FILE *file = tar_tree_file();
    assert_int_equal(fwrite(archive.at, 1, archive.len, file), archive.len);
    struct state *copy = tar_tree_import(file, text, sizeof text);
    fclose(file);
    state_free(copy);
    return copy != NULL;
}

/* Returns the archive, which the caller frees. */
static uint8_t *export_of_seed(uint64_t seed, size_t *len)
{
    struct state *tree = grow_tree(seed);
    FILE *file = tar_tree_export(tree);
    *len = (size_t)ftell(file);
    uint8_t *bytes = mem_alloc(*len);
    assert_int_equal(pread(fileno(file), bytes, *len, 0), *len);
    fclose(file);
    state_free(tree);
    return bytes;
}

static void an_archive_that_is_cut_off_is_refused(void **data)
{
    size_t len;
    uint8_t *archive = export_of_seed(2, &len);
    (void)data;
    assert_true(is_taken((struct bytes){archive, len}));
    for (size_t kept = 0; kept < len - TAR_BLOCK_BYTES; kept += TAR_BLOCK_BYTES / 2)
        if (is_taken((struct bytes){archive, kept}))
            fail_msg("the first %zu of %zu bytes were taken", kept, len);
    free(archive);
}

/* Without compression a flipped bit in the content shows only in gzip's checksum. */
static void a_wrong_checksum_of_gzip_is_refused(void **data)
{
    size_t len;
    uint8_t *archive = export_of_seed(2, &len), *packed = mem_alloc(2 * len);
    z_stream gzip = {.next_in = archive, .avail_in = (uInt)len, .next_out = packed, .avail_out = (uInt)(2 * len)};
    (void)data;
    assert_int_equal(deflateInit2(&gzip, 0, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(deflate(&gzip, Z_FINISH), Z_STREAM_END);
    const struct bytes all = {packed, gzip.total_out};
    deflateEnd(&gzip);
    assert_true(is_taken(all));
    assert_false(is_taken((struct bytes){all.at, all.len - 1}));
    for (size_t at = 100; at < all.len; at += 997) {
        packed[at] ^= 1;
        assert_false(is_taken(all));
        packed[at] ^= 1;
    }
    free(archive);
    free(packed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(arbitrary_trees_come_back),
        cmocka_unit_test(a_deep_tree_comes_back),
        cmocka_unit_test(an_archive_that_is_cut_off_is_refused),
        cmocka_unit_test(a_wrong_checksum_of_gzip_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
