/* host: revokes a host, gives this host a key of its own, or retires a shared key. */
#include <getopt.h>
#include <stdio.h>

#include "fs/client/text/escape.h"
#include "fs/pactctl/setup/host.h"
#include "fs/pactctl/setup/host_key.h"
#include "fs/pactctl/setup/setup.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/credentials.h"
#include "fs/pactctl/tool/runner.h"
#include "replica/os/clock.h"

/* A mount that has just been told of its new key needs a moment to come again. */
enum { SWITCH_MS = 2000, SWITCH_LOOK_MS = 50 };

struct host_options {
    const char *name; /* NULL if the option is not given */
    bool self, force;
};

/* Asks the connected replica what the tool's key is. */
static int ask_own_key(struct tool *tool, struct item_credential *own)
{
    struct reply reply = {0};
    struct query_item item = {0};
    const int code = credentials_ask(tool, QUERY_OWN_KEY, "host", &reply);
    reply_next(&reply, &item);
    *own = item.credential;
    reply_free(&reply);
    return code;
}

static void print_changed(const struct tool *tool, const char *name, const struct result *result)
{
    if (tool->json)
        json_print(json_pack("{s:s,s:I}", "name", name, "zxid", (json_int_t)result->zxid));
}

/* --- revoke --- */

/* Returns the member that the host has announced, or 0. */
static uint32_t find_member_of(struct tool *tool, const char *name)
{
    struct reply reply = {0};
    uint32_t replica = 0;
    ask(tool, &(struct query){.kind = QUERY_CREDENTIALS}, &reply);
    for (struct query_item item; reply_next(&reply, &item);)
        if (item.credential.is.kind == CREDENTIAL_HOST && strcmp(item.credential.is.name, name) == 0)
            replica = item.credential.is.replica;
    reply_free(&reply);
    return replica;
}

/* `name` is NULL for the host of the tool's key. */
static int revoke_host(struct tool *tool, const char *name)
{
    struct item_credential own = {0};
    struct result result;
    int code = credentials_open_session(tool);
    if (code == EXIT_DONE && name == NULL)
        code = ask_own_key(tool, &own);
    if (code != EXIT_DONE)
        return code;
    if (name == NULL && own.is.kind != CREDENTIAL_HOST)
        return fail("this key is not the own key of a host");
    const uint32_t replica = name != NULL ? find_member_of(tool, name) : 0;
    name = name != NULL ? name : own.is.name;
    const struct op_credential op = {.action = CREDENTIAL_REVOKE, .name = bytes_of_text(name)};
    code =
        credentials_submit(tool, &op, name, "no host with a key of its own has this name; see pactctl hosts", &result);
    if (code != EXIT_DONE)
        return code;
    if (replica != 0)
        fail("warning: %s has run replica %u, so it knows replica.key; remove that member, and then see \"Changing "
             "replica.key\" in pactfs-operations(7)",
             name, replica);
    print_changed(tool, name, &result);
    return EXIT_DONE;
}

/* --- rekey --- */

static int obtain_key(struct host *host, struct host_key *key, const char *name)
{
    const char *path = host->dir.files[FILE_MOUNT_KEY].path;
    char text[PATH_MAX];
    struct link_keys old;
    if (keys_read(path, &old, text, sizeof text) != ERR_OK)
        return fail("%s", text);
    const int code = host_key_find(key, &host->dir, host->tool->address);
    if (code != EXIT_DONE)
        return code;
    if (key->state == HOST_KEY_NONE)
        return fail("%s: the cluster refuses this key; run pactctl join with a new invitation", path);
    if (key->state == HOST_KEY_SHARED)
        return host_key_register(key, &old, name);
    if (name != NULL && strcmp(name, key->known.is.name) != 0)
        return fail("this host has the name %s already", key->known.is.name);
    return EXIT_DONE;
}

/* The file names the replicas' public key too, so it follows a change of replica.key. */
static int install_key(struct host *host, struct host_key *key)
{
    uint8_t public_key[LINK_KEY_BYTES];
    keys_make_content(key->content, key->known.replicas_key, key->content, public_key);
    if (strcmp(key->content, host->dir.files[FILE_MOUNT_KEY].old) == 0)
        return EXIT_DONE;
    const int code = config_dir_stage(&host->dir, FILE_MOUNT_KEY, key->content);
    return code == EXIT_DONE ? config_dir_commit(&host->dir) : code;
}

static int rekey_open_host(struct host *host, const char *name)
{
    struct host_key key = {0};
    int code = tool_find(host->tool);
    if (code == EXIT_DONE)
        code = obtain_key(host, &key, name);
    if (code == EXIT_DONE)
        code = install_key(host, &key);
    if (code != EXIT_DONE)
        return code;
    host_key_finish(&key);
    key.replaces_shared = true; /* A mount may have missed the call of an earlier command. */
    code = host_key_announce(&key, host->replica.id);
    if (code == EXIT_DONE && host->tool->json)
        json_print(json_pack("{s:s}", "name", key.known.is.name));
    else if (code == EXIT_DONE)
        printf("This host has its own key, under the name %s.\n", key.known.is.name);
    return code;
}

static int rekey_host(struct tool *tool, const char *name)
{
    struct host host;
    const int code = host_open(&host, tool, true);
    return host_close(&host, code == EXIT_DONE ? rekey_open_host(&host, name) : code);
}

/* --- retire-shared-key --- */

static int find_principal_id(struct tool *tool, const char *name, uint64_t *id)
{
    struct reply reply = {0};
    bool is_known = false;
    const int code = credentials_ask(tool, QUERY_PRINCIPALS, "host retire-shared-key", &reply);
    for (struct query_item item; !is_known && reply_next(&reply, &item);) {
        is_known = item.kind == ITEM_PRINCIPAL && bytes_are(item.principal.name, name);
        *id = is_known ? item.principal.is.id : 0;
    }
    reply_free(&reply);
    return code != EXIT_DONE || is_known ? code : fail("%s: no such principal", name);
}

/* Copies one session that uses a shared key of the principal. Its id is 0 if there is none. */
static int find_sharing_session(struct tool *tool, uint64_t principal, struct session_info *found)
{
    struct reply reply = {0};
    const int code = credentials_ask(tool, QUERY_SESSIONS, "host retire-shared-key", &reply);
    found->id = 0;
    for (struct query_item item; found->id == 0 && reply_next(&reply, &item);)
        if (!item.session.client && item.session.host_id == 0 && item.session.principal == principal)
            *found = item.session;
    reply_free(&reply);
    return code;
}

static int check_nobody_shares(struct tool *tool, const char *name)
{
    static const char advice[] = "run pactctl host rekey there first, or use --force";
    char host[ESCAPED * LIMIT_HOST_BYTES + 1];
    struct item_credential own = {0};
    struct session_info session = {0};
    uint64_t principal = 0;
    int code = connect_without_tree(tool, FOR_QUERIES, NULL);
    if (code == EXIT_DONE)
        code = ask_own_key(tool, &own);
    if (code == EXIT_DONE && own.is.id == 0 && strcmp(own.principal, name) == 0)
        return fail("the shared key of %s is still in use on this host; %s", name, advice);
    if (code == EXIT_DONE)
        code = find_principal_id(tool, name, &principal);
    const uint64_t until_ms = clock_boot_ms() + SWITCH_MS;
    while (code == EXIT_DONE && (code = find_sharing_session(tool, principal, &session)) == EXIT_DONE &&
           session.id != 0 && clock_boot_ms() < until_ms)
        pause_ms(SWITCH_LOOK_MS);
    if (code != EXIT_DONE || session.id == 0)
        return code;
    escape_word(session.host, host, sizeof host);
    return fail("the shared key of %s is still in use on %s (see pactctl hosts); %s", name, host, advice);
}

static int retire_shared_key(struct tool *tool, const char *name, bool force)
{
    const struct op_credential op = {.action = CREDENTIAL_RETIRE_SHARED, .name = bytes_of_text(name)};
    struct result result;
    int code = force ? EXIT_DONE : check_nobody_shares(tool, name);
    if (code == EXIT_DONE)
        code = credentials_open_session(tool);
    if (code == EXIT_DONE)
        code = credentials_submit(tool, &op, name, "no such principal", &result);
    if (code == EXIT_DONE)
        print_changed(tool, name, &result);
    return code;
}

/* --- the command --- */

/* `words` are the action and its argument, if it has one. */
static int run_action(struct tool *tool, int count, char **words, const struct host_options *options)
{
    const char *action = count > 0 && count <= 2 ? words[0] : "", *argument = count == 2 ? words[1] : NULL;
    const char *name = argument != NULL ? argument : options->name;
    if (name != NULL && host_key_check_name(name) != EXIT_DONE)
        return EXIT_USAGE;
    if (strcmp(action, "revoke") == 0 && options->self == (argument == NULL) && !options->force && !options->name)
        return revoke_host(tool, argument);
    if (strcmp(action, "rekey") == 0 && argument == NULL && !options->self && !options->force)
        return rekey_host(tool, options->name);
    if (strcmp(action, "retire-shared-key") == 0 && !options->self && !options->name)
        return retire_shared_key(tool, argument != NULL ? argument : "mount", options->force);
    return usage("host takes revoke, rekey or retire-shared-key; see pactctl help host");
}

int command_host(struct tool *tool, int count, char **words)
{
    static const struct option known[] = {{"name", required_argument, NULL, 'n'},
                                          {"self", no_argument, NULL, 's'},
                                          {"force", no_argument, NULL, 'f'},
                                          {0}};
    struct host_options options = {0};
    for (int c; (c = getopt_long(count, words, "+", known, NULL)) != -1;) {
        if (c == '?')
            return usage("host: bad option or value: %s", words[optind - 1]);
        options.name = c == 'n' ? optarg : options.name;
        options.self |= c == 's';
        options.force |= c == 'f';
    }
    return run_action(tool, count - optind, words + optind, &options);
}
