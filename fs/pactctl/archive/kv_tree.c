#include "fs/pactctl/archive/kv_tree.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/tool/ask.h"
#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "replica/zk/convert/short_name.h"

#define UTHASH_FATAL(text)         abort()
#define HASH_FUNCTION(at, len, to) (to) = (unsigned)hash_bytes((at), (len), 0)
#include <uthash.h>

#define FLAGS_XATTR "user.consul.flags"

enum { SHOWN_NAME_BYTES = 512, NUMBER_BYTES = 21 };

struct kv_znode {
    struct kv_znode *parent;
    const struct kv_key *key; /* The key whose value it gets, or NULL. */
    struct bytes long_name;   /* Its full name if `place` has a shortened one. It points into a key. */
    bool is_directory, exists;
    bool passes_group; /* It has the setgid bit. */
    uint32_t gid;
    /* Requests point into these two. */
    struct edit edits[2];
    char flags[NUMBER_BYTES];
    UT_hash_handle hh;
    char place[]; /* Its path from the root, which is "" for the root. */
};

/* --- names --- */

/* Returns the key's name without one slash at either end. */
static struct bytes path_of_key(const struct kv_key *key)
{
    const char *at = key->name.at;
    size_t len = key->name.len;
    if (len > 0 && *at == '/')
        at++, len--;
    return (struct bytes){at, len - (len > 0 && at[len - 1] == '/')};
}

static bool is_folder(const struct kv_key *key)
{
    return key->name.len == 0 || ((const char *)key->name.at)[key->name.len - 1] == '/';
}

/* Takes the first name off a path, with the slash behind it. */
static struct bytes cut_name(struct bytes *path)
{
    const char *at = path->at, *slash = memchr(at, '/', path->len);
    const size_t len = slash != NULL ? (size_t)(slash - at) : path->len, taken = len + (slash != NULL);
    *path = (struct bytes){at + taken, path->len - taken};
    return (struct bytes){at, len};
}

/* Returns why the key cannot be a znode below a path of `bytes` bytes, or NULL. */
static const char *find_obstacle(const struct kv_key *key, size_t bytes)
{
    char room[LIMIT_NAME_BYTES];
    if (strlen(key->name.at) != key->name.len)
        return "the key goes on after a NUL byte";
    if (strstr(key->name.at, "//") != NULL)
        return "a path cannot have two slashes in a row";
    for (struct bytes rest = path_of_key(key); rest.len > 0;) {
        const struct bytes name = cut_name(&rest);
        if (bytes_are(name, ".") || bytes_are(name, "..") || bytes_are(name, ".pact"))
            return "the names ., .. and .pact are reserved";
        bytes += 1 + short_name(name, false, room).len;
        if (name.len > LIMIT_LONG_NAME_BYTES || bytes > LIMIT_PATH_BYTES)
            return "the key is too long";
    }
    return key->value.len > LIMIT_FILE_BYTES ? "the value is larger than a file can be" : NULL;
}

/* --- building --- */

static struct kv_znode *find_znode(const struct kv_tree *tree, const char *place, size_t len)
{
    struct kv_znode *znode;
    HASH_FIND(hh, tree->znodes, place, len, znode);
    return znode;
}

static struct kv_znode *add_znode(struct kv_tree *tree, struct kv_znode *parent, const char *place, size_t len)
{
    struct kv_znode *znode = mem_new(sizeof *znode + len + 1);
    znode->parent = parent;
    memcpy(znode->place, place, len);
    HASH_ADD_KEYPTR(hh, tree->znodes, znode->place, len, znode);
    return znode;
}

/* Returns the znode of a key that has passed find_obstacle, and adds the missing znodes on the way. */
static struct kv_znode *reach_znode(struct kv_tree *tree, const struct kv_key *key)
{
    char place[LIMIT_PATH_BYTES], room[LIMIT_NAME_BYTES];
    struct kv_znode *znode = tree->znodes;
    for (struct bytes rest = path_of_key(key); rest.len > 0;) {
        const struct bytes name = cut_name(&rest), stored = short_name(name, false, room);
        struct kv_znode *parent = znode;
        char *slash = stpcpy(place, parent->place);
        *slash = '/';
        const size_t len = (size_t)((char *)mempcpy(slash + 1, stored.at, stored.len) - place);
        parent->is_directory = true;
        if ((znode = find_znode(tree, place, len)) == NULL)
            znode = add_znode(tree, parent, place, len);
        if (stored.len != name.len)
            znode->long_name = name;
    }
    znode->is_directory |= is_folder(key);
    return znode;
}

static void name_key(const struct kv_key *key, const char *what, const char *why)
{
    fail("%s: %.*s%s: %s", what, SHOWN_NAME_BYTES, (const char *)key->name.at,
         key->name.len > SHOWN_NAME_BYTES ? "..." : "", why);
}

/* Returns why the key is not copied, or NULL. */
static const char *place_key(struct kv_tree *tree, const struct kv_key *key)
{
    const char *obstacle = find_obstacle(key, strlen(tree->znodes->place));
    if (obstacle != NULL)
        return obstacle;
    struct kv_znode *znode = reach_znode(tree, key);
    if (is_folder(key) && key->value.len == 0 && key->flags == 0)
        return NULL;
    if (znode->key == NULL)
        znode->key = key;
    const bool is_same = bytes_equal(znode->key->value, key->value) && znode->key->flags == key->flags;
    return is_same ? NULL : "another key has the same path";
}

static void add_key(struct kv_tree *tree, const struct kv_key *key)
{
    if (key->is_leased) {
        name_key(key, "left out", "it has a lease");
        tree->leased++;
        return;
    }
    const char *wrong = place_key(tree, key);
    if (wrong != NULL) {
        name_key(key, "not copied", wrong);
    } else {
        tree->keys++;
        tree->bytes += key->value.len;
        if (key->has_inexact_flags)
            name_key(key, "copied without its flags", "they are too large");
    }
    tree->errors += wrong != NULL || key->has_inexact_flags;
}

/* The empty values come last, so that they give way if two keys have one path. */
void kv_tree_build(struct kv_tree *tree, const struct kv_export *exported, const char *below)
{
    *tree = (struct kv_tree){0};
    struct kv_znode *top = add_znode(tree, NULL, below, strlen(below));
    top->is_directory = top->exists = true;
    for (size_t i = 0; i < exported->count; i++)
        if (exported->keys[i].value.len > 0)
            add_key(tree, &exported->keys[i]);
    for (size_t i = 0; i < exported->count; i++)
        if (exported->keys[i].value.len == 0)
            add_key(tree, &exported->keys[i]);
}

void kv_tree_free(struct kv_tree *tree)
{
    struct kv_znode *znode = tree->znodes, *next;
    HASH_CLEAR(hh, tree->znodes);
    for (; znode != NULL; znode = next) {
        next = znode->hh.next;
        free(znode);
    }
}

/* --- merging --- */

bool kv_tree_has_name(const struct kv_tree *tree, const char *name)
{
    char *place = mem_format("%s/%s", tree->znodes->place, name);
    const bool has_name = find_znode(tree, place, strlen(place)) != NULL;
    free(place);
    return has_name;
}

/* A new znode gets the group that it would get through a mount. */
static void take_group(struct kv_znode *znode, bool is_passed, uint32_t gid)
{
    znode->passes_group = is_passed;
    znode->gid = is_passed ? gid : getegid();
}

void kv_tree_merge(struct kv_tree *tree, const struct trial *trial, bool replace)
{
    for (struct kv_znode *znode = tree->znodes; znode != NULL; znode = znode->hh.next) {
        const struct where at = where_of(znode->place);
        struct node_stat stat = {0};
        znode->exists = trial_stat(trial, at, &stat) == ERR_OK;
        if (!znode->exists && znode->parent != NULL) {
            take_group(znode, znode->parent->passes_group, znode->parent->gid);
            continue;
        }
        if (!znode->exists)
            trial_stat(trial, parent_of(at), &stat);
        take_group(znode, (stat.mode & S_ISGID) != 0, stat.gid);
        const bool is_directory = stat.kind == KIND_DIRECTORY;
        const bool is_taken = znode->exists && znode->key != NULL && !replace && (!is_directory || stat.size > 0);
        tree->needs_replace |= is_taken;
        if (is_taken || (znode->is_directory && !is_directory && !stat.any_kind))
            znode->exists = false;
    }
}

/* --- requests --- */

static struct request creation_of(const struct kv_znode *znode, struct bytes value, mode_t mask)
{
    const mode_t mode = znode->is_directory ? (0777 & ~mask) | (znode->passes_group ? S_ISGID : 0) : 0666 & ~mask;
    return (struct request){.kind = OP_CREATE,
                            .create = {.at = where_of(znode->place),
                                       .kind = znode->is_directory ? KIND_DIRECTORY : KIND_FILE,
                                       .mode = mode,
                                       .uid = geteuid(),
                                       .gid = znode->gid,
                                       .data = value,
                                       .long_name = znode->long_name}};
}

static struct request write_of(struct kv_znode *znode, struct bytes value)
{
    znode->edits[0] = (struct edit){.kind = EDIT_TRUNCATE};
    znode->edits[1] = (struct edit){.kind = EDIT_PUT, .data = value};
    return (struct request){.kind = OP_WRITE,
                            .write = {.at = where_of(znode->place),
                                      .version = NO_VERSION_CHECK,
                                      .edits = znode->edits,
                                      .count = value.len > 0 ? 2 : 1}};
}

static int make_znode(struct kv_znode *znode, const struct tar_maker *maker, mode_t mask)
{
    const struct kv_key *key = znode->key;
    const struct bytes value = key != NULL ? key->value : (struct bytes){0};
    const char *place = *znode->place != '\0' ? znode->place : "/";
    /* The root has no name to create, and its value is in the way. */
    if (!znode->exists && *znode->place == '\0')
        return ERR_EXISTS;
    if (znode->exists && key == NULL)
        return 0;
    const struct request request = znode->exists ? write_of(znode, value) : creation_of(znode, value, mask);
    const int code = maker->take(maker->arg, place, &request, strlen(place) + znode->long_name.len + value.len);
    if (code != 0 || key == NULL || key->flags == 0)
        return code;
    snprintf(znode->flags, sizeof znode->flags, "%" PRIu64, key->flags);
    const struct op_xattr op = {
        .at = where_of(place), .name = bytes_of_text(FLAGS_XATTR), .value = bytes_of_text(znode->flags)};
    return maker->take(maker->arg, place, &(struct request){.kind = OP_SET_XATTR, .xattr = op}, strlen(place));
}

int kv_tree_make(struct kv_tree *tree, const struct tar_maker *maker)
{
    const mode_t mask = umask(0);
    umask(mask);
    int code = 0;
    for (struct kv_znode *znode = tree->znodes; znode != NULL && code == 0; znode = znode->hh.next)
        code = make_znode(znode, maker, mask);
    return code;
}
