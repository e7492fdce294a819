#include "fs/pactctl/zookeeper/zk_live.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/zookeeper/zk_connection.h"
#include "fs/pactctl/zookeeper/zk_restore.h"
#include "proto/base/memory.h"

/* The next znode is requested only while fewer than WINDOW requests are in flight. Each answer may cause two more. */
enum { WINDOW = 128, IN_FLIGHT = 3 * WINDOW };

struct question {
    int32_t op;
    struct zk_znode *znode;
};

struct pass {
    struct zk_connection *connection;
    const char *chroot;
    struct zk_tree *tree;
    struct zk_znode **found; /* The queue of znodes to visit. */
    size_t found_count, found_capacity, looked_at;
    struct question questions[IN_FLIGHT]; /* A ring of the requests in flight. */
    size_t first, count;
    char *text; /* Receives the error message. */
    size_t text_len;
};

static const char *path_after_chroot(const struct pass *pass, const struct zk_znode *znode)
{
    return *pass->chroot == '\0' && znode->path_len == 0 ? "/" : znode->path;
}

static bool pass_fail(const struct pass *pass, const struct zk_znode *znode, const char *wrong)
{
    snprintf(pass->text, pass->text_len, "%s%s: %s", pass->chroot, path_after_chroot(pass, znode), wrong);
    return false;
}

static bool question_ask(struct pass *pass, int32_t op, struct zk_znode *znode)
{
    char *path = mem_format("%s%s", pass->chroot, path_after_chroot(pass, znode));
    pass->questions[(pass->first + pass->count++) % IN_FLIGHT] = (struct question){op, znode};
    const bool is_sent = zk_connection_ask(pass->connection, op, (struct jute_bytes){path, (int32_t)strlen(path)});
    free(path);
    return is_sent || pass_fail(pass, znode, "the connection is lost");
}

static void znode_queue(struct pass *pass, struct zk_znode *znode)
{
    pass->found = mem_reserve(pass->found, &pass->found_capacity, pass->found_count + 1, sizeof(struct zk_znode *));
    pass->found[pass->found_count++] = znode;
}

/* --- answers --- */

/* Copies the stat into the znode. Returns whether the znode has changed. */
static bool take_stat(struct zk_tree *tree, struct zk_znode *znode, const struct zk_stat *stat)
{
    const uint32_t creations = ((uint32_t)stat->cversion + (uint32_t)stat->children) / 2; /* cversion wraps around. */
    const bool same = znode->czxid == stat->czxid && znode->mzxid == stat->mzxid && znode->aversion == stat->aversion &&
                      znode->version == stat->version && znode->creations == creations;
    znode->czxid = stat->czxid;
    znode->mzxid = stat->mzxid;
    znode->pzxid = stat->pzxid;
    znode->ctime_ms = stat->ctime_ms;
    znode->mtime_ms = stat->mtime_ms;
    znode->version = stat->version;
    znode->aversion = stat->aversion;
    znode->creations = creations;
    if (znode->owner != stat->owner)
        zk_tree_own(tree, znode, stat->owner);
    return !same;
}

static bool find_children(struct pass *pass, struct zk_znode *znode, struct jute_list names)
{
    for (struct jute_bytes name; jute_next_text(&names, &name);) {
        if (name.len <= 0 || memchr(name.at, '\0', (size_t)name.len) != NULL)
            return pass_fail(pass, znode, "the server lists a child with an invalid name");
        char *text = mem_format("%s/%.*s", znode->path, name.len, (const char *)name.at);
        const struct jute_bytes path = {text, (int32_t)strlen(text)};
        struct zk_znode *child = zk_tree_find(pass->tree, path);
        if (child == NULL)
            child = zk_tree_add(pass->tree, path);
        free(text);
        if (child == NULL)
            return pass_fail(pass, znode, "the server lists a child with an invalid name");
        child->is_below_chroot = *pass->chroot != '\0';
        if ((size_t)path.len > LIMIT_CLIENT_PATH_BYTES)
            continue; /* The import refuses such a path, and a request for it might not fit the buffer. */
        znode_queue(pass, child);
    }
    return true;
}

static bool take_children(struct pass *pass, struct zk_znode *znode, const struct zk_reply *reply)
{
    const bool is_new = znode->fate == ZK_NEW, changed = take_stat(pass->tree, znode, &reply->stat);
    if (!is_new)
        znode->fate = changed ? ZK_CHANGED : ZK_SAME;
    if (znode->owner != 0) /* Ephemerals are not imported. */
        return znode->parent != NULL || pass_fail(pass, znode, "the chroot is an ephemeral znode");
    return find_children(pass, znode, reply->texts) &&
           ((!is_new && !changed) || zk_is_left_out(znode) ||
            (question_ask(pass, ZK_OP_GET_DATA, znode) && question_ask(pass, ZK_OP_GET_ACL, znode)));
}

/* ZooKeeper shows ":x" instead of a password's hash to a client that may not administer the znode. */
static bool is_hidden(struct jute_list acls)
{
    for (struct zk_acl acl; jute_next_acl(&acls, &acl);) {
        const struct jute_bytes id = acl.who.id;
        if (acl.who.scheme.len == 6 && memcmp(acl.who.scheme.at, "digest", 6) == 0 && id.len >= 2 &&
            memcmp((const char *)id.at + id.len - 2, ":x", 2) == 0)
            return true;
    }
    return false;
}

static bool answer_take(struct pass *pass, const struct question *question, const struct zk_reply *reply)
{
    struct zk_znode *znode = question->znode;
    switch (question->op) {
    case ZK_OP_GET_CHILDREN2:
        return take_children(pass, znode, reply);
    case ZK_OP_GET_DATA:
        take_stat(pass->tree, znode, &reply->stat);
        zk_znode_set_data(znode, reply->data);
        return true;
    default:
        if (is_hidden(reply->acl))
            znode->refusal = "the server hides the ACL";
        zk_znode_set_acl(znode, &reply->acl);
        return true;
    }
}

/* Handles the next answer. A znode that was deleted meanwhile is marked ZK_GONE, as is everything below it. */
static bool answer_hear(struct pass *pass)
{
    const struct question question = pass->questions[pass->first];
    struct zk_reply reply;
    int32_t error;
    pass->first = (pass->first + 1) % IN_FLIGHT;
    pass->count--;
    if (!zk_connection_hear(pass->connection, question.op, &reply, &error))
        return pass_fail(pass, question.znode, "the connection is lost");
    if (error == ZK_NOAUTH) {
        question.znode->refusal = "the znode may not be read";
        question.znode->fate = ZK_CHANGED;
        return true;
    }
    if (error == ZK_SESSIONCLOSEDREQUIRESASLAUTH)
        return pass_fail(pass, question.znode, "the server demands a login; " ZK_WITHOUT_SASL);
    if (error == ZK_NONODE && question.znode->parent == NULL)
        return pass_fail(pass, question.znode, "the source has no such znode");
    if (error != ZK_OK && error != ZK_NONODE)
        return pass_fail(pass, question.znode, zk_error_name(error));
    if (error == ZK_OK)
        return answer_take(pass, &question, &reply);
    question.znode->fate = ZK_GONE;
    return true;
}

/* --- a pass --- */

static bool pass_run(struct pass *pass)
{
    while (pass->looked_at < pass->found_count || pass->count > 0) {
        const bool may_ask = pass->looked_at < pass->found_count && pass->count < WINDOW;
        if (!(may_ask ? question_ask(pass, ZK_OP_GET_CHILDREN2, pass->found[pass->looked_at++]) : answer_hear(pass)))
            return false;
    }
    return true;
}

const char *zk_chroot_of(const char *source)
{
    return source + strcspn(source, "/");
}

/* If no server answers, `text` has the last server's error. */
static struct zk_connection *connect_to_any(const char *source, const char *auth, char *text, size_t text_len)
{
    struct zk_connection *connection = NULL;
    char *servers = mem_copy(source, (size_t)(zk_chroot_of(source) - source));
    for (char *rest = servers; rest != NULL && connection == NULL;)
        connection = zk_connect_to(strsep(&rest, ","), auth, text, text_len);
    free(servers);
    return connection;
}

bool zk_live_read(const char *source, const char *auth, struct zk_tree *tree, char *text, size_t text_len)
{
    struct pass *pass = mem_new(sizeof *pass);
    struct zk_znode *znode = NULL;
    *pass = (struct pass){.chroot = zk_chroot_of(source), .tree = tree, .text = text, .text_len = text_len};
    while ((znode = zk_tree_next(tree, znode)) != NULL)
        znode->fate = ZK_GONE; /* The pass resets this for each znode that it finds. */
    znode = zk_tree_find(tree, (struct jute_bytes){"", 0});
    znode_queue(pass, znode != NULL ? znode : zk_tree_add(tree, (struct jute_bytes){"", 0}));
    pass->connection = connect_to_any(source, auth, text, text_len);
    const bool good = pass->connection != NULL && pass_run(pass);
    if (good)
        tree->zxid = zk_connection_zxid(pass->connection);
    zk_connection_close(pass->connection);
    free(pass->found);
    free(pass);
    return good;
}
