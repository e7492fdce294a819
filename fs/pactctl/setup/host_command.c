/* host: has the table of verbs. This file also gives a host a key of its own, and retires a shared key. */
#include <stdio.h>

#include "fs/client/text/escape.h"
#include "fs/job/runner.h"
#include "fs/pactctl/setup/host.h"
#include "fs/pactctl/setup/host_configure.h"
#include "fs/pactctl/setup/host_key.h"
#include "fs/pactctl/setup/host_move.h"
#include "fs/pactctl/setup/host_paths.h"
#include "fs/pactctl/setup/host_revoke.h"
#include "fs/pactctl/setup/host_status.h"
#include "fs/pactctl/setup/host_upgrade.h"
#include "fs/pactctl/setup/setup.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/credentials.h"
#include "proto/os/clock.h"

/* A mount that has just been told of its new key needs a moment to come again. */
enum { SWITCH_MS = 2000, SWITCH_LOOK_MS = 50 };

/* --- rekey --- */

static int obtain_key(struct host *host, struct host_key *key, const char *name)
{
    const char *path = host->dir.files[FILE_MOUNT_KEY].path;
    char text[PATH_MAX];
    struct link_keys old;
    if (keys_read(path, &old, text, sizeof text) != ERR_OK)
        return fail("%s", text);
    int code = host_key_find(key, &host->dir, host->tool->address);
    if (code == EXIT_DONE && host_key_is_copied(key, name))
        code = host_key_give_up_copy(key);
    if (code != EXIT_DONE)
        return code;
    if (key->state == HOST_KEY_NONE)
        return fail("%s: the cluster refuses this key; run pactctl join with a new invitation", path);
    if (key->state == HOST_KEY_SHARED)
        return host_key_register(key, &old, key->known.replicas_key, name);
    if (name != NULL && strcmp(name, key->known.is.name) != 0)
        return fail("this host has the name %s already", key->known.is.name);
    return host_key_renew(key);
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

/* Sets how long the session may take to go. A host with its own key can still have a session from before its reboot,
 * which nothing but its timeout ends. A new leader begins that timeout again. */
static int choose_patience(struct tool *tool, const struct session_info *session, uint64_t *patience_ms)
{
    struct reply reply = {0};
    const uint64_t host_name = host_key_hash_name(session->host);
    const int code = credentials_ask(tool, QUERY_CREDENTIALS, "host retire-shared-key", &reply);
    bool has_own_key = false;
    for (struct query_item item; !has_own_key && reply_next(&reply, &item);)
        has_own_key = item.kind == ITEM_CREDENTIAL && item.credential.is.origin.host_name == host_name;
    reply_free(&reply);
    *patience_ms = SWITCH_MS + (has_own_key ? 2 * (uint64_t)session->timeout_ms : 0);
    return code;
}

/* Works like find_sharing_session, but waits for the sessions that are about to go. */
static int find_lasting_session(struct tool *tool, uint64_t principal, struct session_info *found)
{
    const uint64_t began_ms = clock_boot_ms();
    for (uint64_t awaited = 0, patience_ms = 0;; awaited = found->id) {
        const uint64_t waited_ms = clock_boot_ms() - began_ms;
        int code = find_sharing_session(tool, principal, found);
        if (code == EXIT_DONE && found->id != 0 && found->id != awaited)
            code = choose_patience(tool, found, &patience_ms);
        if (code != EXIT_DONE || found->id == 0 || waited_ms >= patience_ms || is_interrupted())
            return code;
        pause_ms(SWITCH_LOOK_MS);
    }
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
        code = credentials_ask_own(tool, &own);
    if (code == EXIT_DONE && own.is.id == 0 && strcmp(own.principal, name) == 0)
        return fail("the shared key of %s is still in use on this host; %s", name, advice);
    if (code == EXIT_DONE)
        code = find_principal_id(tool, name, &principal);
    if (code == EXIT_DONE)
        code = find_lasting_session(tool, principal, &session);
    if (code != EXIT_DONE || session.id == 0)
        return code;
    escape_word(session.host, host, sizeof host);
    return fail("the shared key of %s is still in use on %s (see pactctl hosts); %s", name, host, advice);
}

static int retire_shared_key(struct tool *tool, const char *name, bool force, bool only_old)
{
    const struct op_credential op = {.action = only_old ? CREDENTIAL_RETIRE_OLD : CREDENTIAL_RETIRE_SHARED,
                                     .name = bytes_of_text(name)};
    struct result result;
    int code = force || only_old ? EXIT_DONE : check_nobody_shares(tool, name);
    if (code == EXIT_DONE)
        code = credentials_open_session(tool);
    if (code == EXIT_DONE)
        code = credentials_submit(tool, &op, name,
                                  only_old ? "no such principal has a granted key" : "no such principal", &result);
    if (code == EXIT_DONE)
        credentials_print_changed(tool, name, &result);
    return code;
}

/* --- the verbs --- */

static struct {
    const char *name;
    uint64_t unseen_ms, wait_ms;
    bool is_trial, force, is_self, only_old;
} parsed;

/* `name` may be NULL. */
static bool is_wrong_name(const char *name)
{
    return name != NULL && host_key_check_name(name) != EXIT_DONE;
}

static const struct option_row configure_options[] = {
    {"-n", OPTION_FLAG(parsed.is_trial), "only check"},
    {"--wait", OPTION_DURATION(parsed.wait_ms, "TIME", "a duration, such as 2m"),
     "wait this long for healthy members (default: 2m)"},
    {0},
};

static int verb_configure(struct tool *tool, char **words)
{
    return host_configure(tool, words[0], parsed.is_trial, parsed.wait_ms);
}

static const struct option_row upgrade_options[] = {
    {"--wait", OPTION_DURATION(parsed.wait_ms, "TIME", "a duration, such as 2m"),
     "wait this long for healthy members (default: 2m)"},
    {"--force", OPTION_FLAG(parsed.force), "restart a mount that cannot reload"},
    {0},
};

static int verb_upgrade(struct tool *tool, char **words)
{
    return host_upgrade(tool, words[0], parsed.force, parsed.wait_ms);
}

static const struct option_row host_revoke_options[] = {
    {"--self", OPTION_FLAG(parsed.is_self), "revoke this host"},
    {0},
};

static int verb_revoke(struct tool *tool, char **words)
{
    if (parsed.is_self != (words[0] == NULL))
        return WRONG_ARGUMENTS;
    return is_wrong_name(words[0]) ? EXIT_USAGE : host_revoke(tool, words[0]);
}

static const struct option_row prune_options[] = {
    {"--unseen", OPTION_DURATION(parsed.unseen_ms, "TIME", "a duration, such as 720h"),
     "how long a key must have been unused, such as 30d", .usage = "--unseen TIME"},
    {"-n", OPTION_FLAG(parsed.is_trial), "only list those hosts"},
    {0},
};

static int verb_prune(struct tool *tool, char **words)
{
    (void)words;
    return parsed.unseen_ms != 0 ? host_prune(tool, parsed.unseen_ms, parsed.is_trial) : WRONG_ARGUMENTS;
}

static const struct option_row host_rekey_options[] = {
    {"--name", OPTION_TEXT(parsed.name, "NAME", "the name of a host"),
     "set the name under which the cluster knows this host"},
    {0},
};

static int verb_rekey(struct tool *tool, char **words)
{
    (void)words;
    return is_wrong_name(parsed.name) ? EXIT_USAGE : rekey_host(tool, parsed.name);
}

static const struct option_row retire_options[] = {
    {"--force", OPTION_FLAG(parsed.force), "retire the key even if a host still uses it"},
    {"--old", OPTION_FLAG(parsed.only_old), "keep the newest key of pactctl rekey, and retire only the older keys"},
    {0},
};

static int verb_retire(struct tool *tool, char **words)
{
    if (is_wrong_name(words[0]))
        return EXIT_USAGE;
    return retire_shared_key(tool, words[0] != NULL ? words[0] : "mount", parsed.force, parsed.only_old);
}

const struct command host_verbs[] = {
    {"status", host_status, NULL, GROUP_NONE, TAKES(0, 0), "",
     "Show this host's role, and its stopped and outdated units.", "", .example = ""},
    {"configure", verb_configure, configure_options, GROUP_NONE, TAKES(1, 1), "FILE",
     "Check the settings in FILE, and restart the replica with them.", "", .example = "-n settings.conf"},
    {"upgrade", verb_upgrade, upgrade_options, GROUP_NONE, TAKES(1, 1), "replica [--wait TIME] | mounts [--force]",
     "Make this host's outdated units run the installed programs.",
     "upgrade replica  restart the replica when the other members are healthy\n"
     "upgrade mounts   reload the mounts",
     .example = "replica"},
    {"move", host_move, NULL, GROUP_NONE, TAKES(1, 1), "ADDRESS",
     "Give this host's member a new address, and restart the replica.", "ADDRESS is HOST, or HOST:PEERPORT:CLIENTPORT.",
     .example = "10.0.0.13"},
    {"renumber", host_renumber, NULL, GROUP_NONE, TAKES(1, ANY), "OLD=NEW…",
     "Replace the hosts OLD by NEW in this host's files.",
     "Run the command on every host when all members move at once.",
     .example = "10.0.0.1=10.0.0.21 10.0.0.2=10.0.0.22"},
    {"revoke", verb_revoke, host_revoke_options, GROUP_NONE, TAKES(0, 1), "NAME | --self",
     "Refuse a host's key, end its sessions and free its locks.", "", .example = "laptop"},
    {"prune", verb_prune, prune_options, GROUP_NONE, TAKES(0, 0), "",
     "Revoke the hosts that have not used their key for TIME.", "", .example = "--unseen 30d -n"},
    {"rekey", verb_rekey, host_rekey_options, GROUP_NONE, TAKES(0, 0), "",
     "Give this host a key of its own, or a new key for a new replica.key.", "", .example = ""},
    {"retire-shared-key", verb_retire, retire_options, GROUP_NONE, TAKES(0, 1), "[--force | --old] [PRINCIPAL]",
     "Refuse the key that the hosts of a principal have shared.", "The default PRINCIPAL is mount.", .example = ""},
    {"restart-paths", host_restart_paths, NULL, GROUP_NONE, TAKES(1, 1), "UNIT",
     "Restart the .path units that watch the mount of UNIT.", "A mount's unit runs this command itself.",
     .example = "pactfs@mnt-pact.service"},
    {0},
};
