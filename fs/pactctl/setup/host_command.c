/* host: chooses the action. This file also gives a host a key of its own, and retires a shared key. */
#include <getopt.h>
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
#include "proto/base/quantity.h"
#include "proto/os/clock.h"

/* A mount that has just been told of its new key needs a moment to come again. */
enum { SWITCH_MS = 2000, SWITCH_LOOK_MS = 50 };

struct host_options {
    const char *name; /* NULL if the option is not given */
    uint64_t unseen_ms, wait_ms;
    char given[8]; /* the letters of the options that are given */
};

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

/* --- the command --- */

static bool has_option(const struct host_options *options, int letter)
{
    return strchr(options->given, letter) != NULL;
}

static bool has_only(const struct host_options *options, const char *letters)
{
    return options->given[strspn(options->given, letters)] == '\0';
}

/* `words` are the action and its argument, if it has one. */
static int run_action(struct tool *tool, int count, char **words, const struct host_options *options)
{
    const char *action = count > 0 && count <= 2 ? words[0] : "", *argument = count == 2 ? words[1] : NULL;
    if (count > 1 && strcmp(words[0], "renumber") == 0 && has_only(options, ""))
        return host_renumber(tool, (size_t)count - 1, words + 1);
    if (strcmp(action, "move") == 0 && has_only(options, "") && argument != NULL)
        return host_move(tool, argument);
    if (strcmp(action, "restart-paths") == 0 && has_only(options, "") && argument != NULL)
        return host_restart_paths(argument);
    if (strcmp(action, "status") == 0 && has_only(options, "") && argument == NULL)
        return host_status(tool);
    if (strcmp(action, "upgrade") == 0 && has_only(options, "fw"))
        return host_upgrade(tool, argument != NULL ? argument : "", has_option(options, 'f'), options->wait_ms);
    if (strcmp(action, "configure") == 0 && has_only(options, "nw") && argument != NULL)
        return host_configure(tool, argument, has_option(options, 'n'), options->wait_ms);
    const char *name = argument != NULL ? argument : options->name;
    if (name != NULL && host_key_check_name(name) != EXIT_DONE)
        return EXIT_USAGE;
    if (strcmp(action, "revoke") == 0 && has_only(options, "s") && has_option(options, 's') == (argument == NULL))
        return host_revoke(tool, argument);
    if (strcmp(action, "prune") == 0 && has_only(options, "un") && has_option(options, 'u') && argument == NULL)
        return host_prune(tool, options->unseen_ms, has_option(options, 'n'));
    if (strcmp(action, "rekey") == 0 && has_only(options, "N") && argument == NULL)
        return rekey_host(tool, options->name);
    if (strcmp(action, "retire-shared-key") == 0 && has_only(options, "fo"))
        return retire_shared_key(tool, argument != NULL ? argument : "mount", has_option(options, 'f'),
                                 has_option(options, 'o'));
    return WRONG_ARGUMENTS;
}

int command_host(struct tool *tool, int count, char **words)
{
    static const struct option known[] = {{"name", required_argument, NULL, 'N'},
                                          {"self", no_argument, NULL, 's'},
                                          {"force", no_argument, NULL, 'f'},
                                          {"old", no_argument, NULL, 'o'},
                                          {"unseen", required_argument, NULL, 'u'},
                                          {"wait", required_argument, NULL, 'w'},
                                          {0}};
    struct host_options options = {0};
    for (int c; (c = option_next(count, words, "+n", known)) != -1;) {
        if (c == '?')
            return usage_if(option_refusal(words[0]));
        if (c == 'u' && duration_parse(optarg, strlen(optarg), &options.unseen_ms) != ERR_OK)
            return usage("host prune: --unseen takes a duration, such as 720h");
        if (c == 'w' && duration_parse(optarg, strlen(optarg), &options.wait_ms) != ERR_OK)
            return usage_if(option_refusal(words[0]));
        options.name = c == 'N' ? optarg : options.name;
        if (!has_option(&options, c))
            options.given[strlen(options.given)] = (char)c;
    }
    return run_action(tool, count - optind, words + optind, &options);
}
