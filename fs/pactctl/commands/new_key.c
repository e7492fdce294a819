#include "fs/pactctl/commands/new_key.h"

#include <fcntl.h>
#include <sodium.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/commands/principals.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"
#include "proto/os/draft_file.h"
#include "proto/os/replace_file.h"

struct new_key {
    const char *name, *path;
    char *pending;
    int lock;       /* The descriptor of `pending`, or -1. */
    bool is_unused; /* The replicas certainly lack the key. */
    struct link_keys keys;
    uint8_t public_key[PRINCIPAL_KEY_BYTES];
};

bool new_key_is_pending(const char *path)
{
    char *pending = mem_format("%s" PENDING_KEY_SUFFIX, path);
    const bool exists = access(pending, F_OK) == 0;
    free(pending);
    return exists;
}

static int check_name_is_free(const char *path)
{
    struct stat there;
    const int error = lstat(path, &there) == 0 ? EEXIST : errno;
    return error == ENOENT && *path != '\0' ? EXIT_DONE : fail("%s: %s", path, strerror(error));
}

/* Leaves key->lock at -1 if another command has taken the file away meanwhile. */
static int lock_pending(const struct tool *tool, struct new_key *key)
{
    char text[PATH_MAX];
    struct stat file;
    const int made = keys_make(key->pending, &tool->keys, key->public_key, text, sizeof text);
    if (made != ERR_OK && made != ERR_EXISTS)
        return fail("%s", text);
    const int fd = open(key->pending, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? EXIT_DONE : fail("%s: %s", key->pending, strerror(errno));
    const bool is_own = made == ERR_OK || (fstat(fd, &file) == 0 && file.st_uid == geteuid());
    if (is_own)
        (void)flock(fd, LOCK_EX); /* A filesystem without locks can still hold a key. */
    if (is_own && is_open_as(fd, key->pending)) {
        key->lock = fd;
        key->is_unused = made == ERR_OK;
        return EXIT_DONE;
    }
    close(fd);
    return is_own ? EXIT_DONE : fail("%s belongs to another user; name another file", key->pending);
}

static int read_pending(const struct tool *tool, struct new_key *key)
{
    char text[PATH_MAX], found[KEY_FILE_BYTES], expected[KEY_FILE_BYTES];
    if (keys_read_content(key->pending, &key->keys, found, text, sizeof text) != ERR_OK)
        return fail("%s", text);
    const bool fits = keys_make_content(found, tool->keys.public_key, expected, key->public_key) == ERR_OK &&
                      strcmp(found, expected) == 0;
    sodium_memzero(found, sizeof found);
    sodium_memzero(expected, sizeof expected);
    return fits ? EXIT_DONE : fail("%s is not a granted key of this cluster; name another file", key->pending);
}

static int discard_pending(struct new_key *key)
{
    const int code = unlink(key->pending) == 0 ? EXIT_DONE : fail("%s: %s", key->pending, strerror(errno));
    close(key->lock);
    key->lock = -1;
    return code;
}

/* Leaves key->lock at -1 if the replicas refuse the key of an earlier command. */
static int check_pending(const struct tool *tool, struct new_key *key)
{
    struct tool holder = {0};
    struct reply reply = {0};
    struct query_item item = {0};
    int code = read_pending(tool, key);
    if (code != EXIT_DONE)
        return code;
    tool_use(&holder, tool->address, &key->keys);
    const bool is_refused = connect_quietly(&holder, FOR_QUERIES) == ERR_BAD_KEY;
    tool_close(&holder);
    if (is_refused)
        return discard_pending(key);
    code = connect_without_tree(&holder, FOR_QUERIES, NULL);
    if (code == EXIT_DONE)
        code = ask_access(&holder, "/", &reply, &item);
    if (code == EXIT_DONE && !bytes_are(item.access.name, key->name))
        code = fail("%s is a key of %s; name another file", key->pending, (const char *)item.access.name.at);
    reply_free(&reply);
    tool_close(&holder);
    return code;
}

/* A key is sent only once, because a second request could undo a revocation. A repeated grant may have other
 * arguments. */
static void send_key(struct tool *tool, const struct request *request, struct new_key *key, struct result *result)
{
    struct request sent = *request;
    const bool grants = request->kind == OP_GRANT;
    if (key->is_unused)
        *(grants ? &sent.grant.key : &sent.rekey.key) = (struct bytes){key->public_key, sizeof key->public_key};
    if (key->is_unused || grants) {
        tool_submit(tool, &sent, result);
    } else {
        *result = (struct result){.code = ERR_OK, .zxid = state_zxid(client_lock(tool->client))};
        client_unlock(tool->client);
    }
    if (result->code == ERR_OK || result->code == ERR_OUTCOME_UNKNOWN)
        key->is_unused = false;
}

static int store_key(struct tool *tool, const struct request *request, struct new_key *key)
{
    struct result result;
    int code = EXIT_DONE;
    send_key(tool, request, key, &result);
    if (result.code == ERR_OK) {
        code = check_name_is_free(key->path);
        const int error = code == EXIT_DONE ? replace_with(key->lock, AT_FDCWD, key->pending, key->path) : 0;
        if (error != 0)
            code = fail("%s: %s", key->path, strerror(error));
    }
    if (code == EXIT_DONE)
        code = principal_report(tool, &result, key->name);
    if (!key->is_unused && is_open_as(key->lock, key->pending))
        fail("the key stays in %s; repeat the command to complete it", key->pending);
    return code;
}

static int refuse_second_key(const char *name)
{
    return usage("%s has a key already; use pactctl rekey to create another", name);
}

int new_key_submit(struct tool *tool, const struct request *request, const char *name, const char *path,
                   enum key_choice choice)
{
    if (choice == KEY_ONLY_PENDING && !new_key_is_pending(path))
        return refuse_second_key(name);
    if (!tool->keys.present)
        return fail("the replicas run without a key, so every client has full access; start them with --key");
    struct new_key key = {.name = name, .path = path, .pending = mem_format("%s" PENDING_KEY_SUFFIX, path), .lock = -1};
    int code = check_name_is_free(path);
    while (code == EXIT_DONE && key.lock < 0) {
        code = lock_pending(tool, &key);
        if (code == EXIT_DONE)
            code = check_name_is_free(path);
        if (code == EXIT_DONE && key.lock >= 0 && !key.is_unused)
            code = check_pending(tool, &key);
    }
    if (code == EXIT_DONE && key.is_unused && choice == KEY_ONLY_PENDING)
        code = refuse_second_key(name);
    if (code == EXIT_DONE)
        code = store_key(tool, request, &key);
    if (key.is_unused)
        unlink(key.pending);
    if (key.lock >= 0)
        close(key.lock);
    free(key.pending);
    return code;
}
