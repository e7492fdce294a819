#include "fs/pactctl/setup/host_key.h"

#include <unistd.h>

#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"
#include "replica/os/replace_file.h"

/* --- talking to the cluster --- */

/* Each step has a connection of its own, because the steps use different keys. The caller closes the tool. */
static int connect_with(struct tool *tool, const char *servers, const struct link_keys *keys, enum purpose purpose)
{
    *tool = (struct tool){0};
    tool_use(tool, servers, keys);
    const int code = connect_quietly(tool, purpose);
    return code == ERR_ACCESS ? ERR_BAD_KEY : code; /* An expired token still opens a link, but no session. */
}

int host_key_ask(const char *servers, const struct link_keys *keys, struct item_credential *known)
{
    struct tool tool;
    struct reply reply = {0};
    struct query_item item;
    int code = connect_with(&tool, servers, keys, FOR_QUERIES);
    if (code == ERR_OK)
        code = ask(&tool, &(struct query){.kind = QUERY_OWN_KEY}, &reply);
    if (code == ERR_OK && (!reply_next(&reply, &item) || item.kind != ITEM_OWN_KEY))
        code = ERR_BAD_FORMAT;
    if (code == ERR_OK)
        *known = item.credential;
    reply_free(&reply);
    tool_close(&tool);
    return code;
}

/* Returns ERR_OK or an error code. */
static int submit_with(const char *servers, const struct link_keys *keys, const struct op_credential *op)
{
    struct tool tool;
    struct result result = {.code = connect_with(&tool, servers, keys, FOR_WRITES)};
    if (result.code == ERR_OK) {
        if (state_version(client_lock(tool.client)) < STATE_VERSION_CREDENTIALS)
            result.code = ERR_NOT_SUPPORTED;
        client_unlock(tool.client);
    }
    if (result.code == ERR_OK)
        tool_submit(&tool, &(struct request){.kind = OP_CREDENTIAL, .credential = *op}, &result);
    tool_close(&tool);
    return result.code;
}

static int fail_at_cluster(const struct host_key *key, int code)
{
    return code == ERR_NOT_SUPPORTED ? fail_as_too_old() : fail("%s: %s", key->servers, error_text(code));
}

/* --- finding the key --- */

/* The caller frees the path. */
static char *pending_path(const struct host_key *key)
{
    return mem_format("%s/joining.key", key->dir->path);
}

/* Reads a key file into key->content and key->keys. Returns false if the file is missing or is no key. */
static bool load_key(struct host_key *key, const char *path)
{
    char text[PATH_MAX];
    char *content = access(path, F_OK) == 0 ? read_config_file(path, text, sizeof text) : NULL;
    const bool is_key =
        content != NULL && strlen(content) < sizeof key->content && keys_parse(content, &key->keys) == ERR_OK;
    snprintf(key->content, sizeof key->content, "%s", is_key ? content : "");
    free(content);
    return is_key;
}

/* Sets the state if the cluster accepts the file's key. Returns an exit code. */
static int try_file(struct host_key *key, const char *path, enum host_key_state if_own)
{
    struct item_credential known;
    const int code = load_key(key, path) ? host_key_ask(key->servers, &key->keys, &known) : ERR_BAD_KEY;
    if (code != ERR_OK)
        return code == ERR_BAD_KEY ? EXIT_DONE : fail_at_cluster(key, code);
    key->known = known;
    key->state = known.is.kind == CREDENTIAL_HOST ? if_own : HOST_KEY_SHARED;
    return EXIT_DONE;
}

int host_key_find(struct host_key *key, const struct config_dir *dir, const char *servers)
{
    *key = (struct host_key){.dir = dir, .servers = servers};
    int code = try_file(key, dir->files[FILE_MOUNT_KEY].path, HOST_KEY_INSTALLED);
    key->replaces_shared = key->state == HOST_KEY_SHARED;
    if (code != EXIT_DONE || key->state == HOST_KEY_INSTALLED)
        return code;
    char *path = pending_path(key);
    code = try_file(key, path, HOST_KEY_PENDING);
    free(path);
    return code;
}

int host_key_find_own(struct host_key *key, const struct config_dir *dir, const char *servers)
{
    *key = (struct host_key){.dir = dir, .servers = servers};
    char *pending = pending_path(key);
    const char *paths[] = {dir->files[FILE_MOUNT_KEY].path, pending};
    int code = ERR_OK;
    for (size_t i = 0; i < sizeof paths / sizeof *paths && code == ERR_OK && key->state == HOST_KEY_NONE; i++) {
        code = load_key(key, paths[i]) ? host_key_ask(servers, &key->keys, &key->known) : ERR_BAD_KEY;
        if (code == ERR_OK && key->known.is.kind == CREDENTIAL_HOST)
            key->state = paths[i] == pending ? HOST_KEY_PENDING : HOST_KEY_INSTALLED;
        if (code == ERR_BAD_KEY || code == ERR_NOT_SUPPORTED)
            code = ERR_OK;
    }
    free(pending);
    return code;
}

/* --- registering --- */

static void read_host_name(char name[LIMIT_HOST_BYTES + 1])
{
    memset(name, 0, LIMIT_HOST_BYTES + 1);
    gethostname(name, LIMIT_HOST_BYTES);
}

static void choose_default_name(char name[LIMIT_HOST_BYTES + 1])
{
    read_host_name(name);
    for (char *at = name; *at != '\0'; at++)
        if (strchr(PRINCIPAL_NAME_CHARACTERS, *at) == NULL)
            *at = '-';
    if (*name == '\0' || *name == '-') /* A command would take the name for an option. */
        snprintf(name, LIMIT_HOST_BYTES + 1, "host");
}

/* A pending key that the cluster does not know is used again, because its request may still be under way. */
static int prepare_key(struct host_key *key, const struct link_keys *sponsor, uint8_t public_key[LINK_KEY_BYTES])
{
    if (keys_make_content(key->content, sponsor->public_key, key->content, public_key) != ERR_OK ||
        keys_parse(key->content, &key->keys) != ERR_OK)
        return fail("no source of random numbers is available");
    if (key->state == HOST_KEY_INSTALLED)
        return EXIT_DONE;
    char *path = pending_path(key);
    const int error = replace_file(path, key->content, 0600);
    const int code = error == 0 ? EXIT_DONE : fail("%s: %s", path, strerror(error));
    free(path);
    return code;
}

static int explain_refusal(const struct host_key *key, int code, const char *name)
{
    switch (code) {
    case ERR_EXISTS:
        return fail("a host has the name %s already; choose another, or run pactctl host revoke %s", name, name);
    case ERR_TOO_MANY:
        return fail("the cluster has too many hosts and invitations; revoke or withdraw some");
    case ERR_BAD_KEY:
    case ERR_ACCESS:
        return fail(
            "cannot join the cluster: the invitation was used, has expired or was withdrawn; ask for a new one");
    default:
        return fail_at_cluster(key, code);
    }
}

/* Returns whether the request is certain to have no effect, now or later. */
static bool is_final_refusal(int code)
{
    return code == ERR_EXISTS || code == ERR_TOO_MANY || code == ERR_BAD_KEY || code == ERR_ACCESS ||
           code == ERR_NOT_SUPPORTED;
}

int host_key_register(struct host_key *key, const struct link_keys *sponsor, const char *name)
{
    char default_name[LIMIT_HOST_BYTES + 1];
    uint8_t public_key[LINK_KEY_BYTES];
    choose_default_name(default_name);
    const int code = prepare_key(key, sponsor, public_key);
    if (code != EXIT_DONE)
        return code;
    const struct op_credential op = {.action = CREDENTIAL_ADD_HOST,
                                     .name = bytes_of_text(name != NULL ? name : default_name),
                                     .exact_name = name != NULL,
                                     .key = {public_key, sizeof public_key}};
    const bool was_known = key->state >= HOST_KEY_PENDING;
    const int submitted = submit_with(key->servers, sponsor, &op);
    /* The answer can be lost with a one-time token's link, so only the new key itself tells whether it is stored. */
    const int asked = host_key_ask(key->servers, &key->keys, &key->known);
    if (asked == ERR_OK && (submitted == ERR_OK || !was_known)) {
        key->state = was_known ? key->state : HOST_KEY_NEW;
        return EXIT_DONE;
    }
    if (asked == ERR_BAD_KEY && is_final_refusal(submitted))
        host_key_finish(key);
    return submitted == ERR_OK ? fail_at_cluster(key, asked) : explain_refusal(key, submitted, op.name.at);
}

/* --- the end --- */

int host_key_announce(struct host_key *key, uint32_t replica)
{
    char host_name[LIMIT_HOST_BYTES + 1];
    read_host_name(host_name);
    const struct op_credential op = {.action = CREDENTIAL_ANNOUNCE,
                                     .name = bytes_of_text(key->replaces_shared ? host_name : ""),
                                     .replica = replica};
    const int code = submit_with(key->servers, &key->keys, &op);
    return code == ERR_OK ? EXIT_DONE : fail_at_cluster(key, code);
}

void host_key_finish(const struct host_key *key)
{
    char *path = pending_path(key);
    unlink(path);
    free(path);
}

int host_key_revoke(const struct host_key *key)
{
    const struct op_credential op = {.action = CREDENTIAL_REVOKE, .name = bytes_of_text(key->known.is.name)};
    return submit_with(key->servers, &key->keys, &op);
}

void host_key_abandon(const struct host_key *key)
{
    if (host_key_revoke(key) == ERR_OK)
        host_key_finish(key);
}

int host_key_check_name(const char *name)
{
    if (*name != '-' && host_name_check(bytes_of_text(name)) == ERR_OK)
        return EXIT_DONE;
    return usage("a host's name has at most %u letters, digits, '-', '_' and '.', and does not begin with '-'",
                 LIMIT_PRINCIPAL_BYTES);
}
