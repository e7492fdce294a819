/* invite: prints an invitation with which another host joins this host's cluster. */
#include <getopt.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/commands/principals.h"
#include "fs/pactctl/setup/cluster.h"
#include "fs/pactctl/setup/invitation.h"
#include "fs/pactctl/setup/setup.h"
#include "proto/base/memory.h"

/* The replicas store only the public half of a granted key. The key is kept in this subdirectory of the configuration,
 * so that a second invitation for the same principal has the same key. */
#define INVITED "invited"

/* Copies a key file into the invitation, after the cluster has accepted the key. */
static int attach_key(struct tool *tool, const char *path, bool of_replica, struct invitation *invitation)
{
    char text[PATH_MAX];
    struct link_keys keys;
    struct cluster cluster;
    if (keys_read(path, &keys, text, sizeof text) != ERR_OK)
        return fail("%s", text);
    if (keys.replica != of_replica)
        return fail(of_replica ? "%s is not a key of the replicas" : "%s is the key of the replicas", path);
    tool_use(tool, NULL, &keys);
    if (cluster_ask(tool, &cluster, text, sizeof text) != ERR_OK)
        return fail("cannot invite with %s: %s", path, text);
    snprintf(invitation->servers, sizeof invitation->servers, "%s", cluster.servers);
    char *content = read_config_file(path, text, sizeof text);
    if (content == NULL)
        return fail("%s", text);
    snprintf(of_replica ? invitation->replica_key : invitation->mount_key, INVITATION_KEY_BYTES, "%s", content);
    free(content);
    return EXIT_DONE;
}

/* Takes the key that the user has named if it is of the right kind, and otherwise that of the configuration. */
static int take_host_keys(struct tool *tool, bool with_replica, struct invitation *invitation)
{
    char *mount = tool->keys.replica ? mem_format("%s/mount.key", tool->config_dir) : mem_text(tool->key_source);
    char *replica = tool->keys.replica ? mem_text(tool->key_source) : mem_format("%s/replica.key", tool->config_dir);
    int code = EXIT_DONE;
    if (with_replica && access(replica, F_OK) != 0)
        code = fail("%s: %s; only a member can invite a replica", replica, strerror(errno));
    if (code == EXIT_DONE && with_replica)
        code = attach_key(tool, replica, true, invitation);
    if (code == EXIT_DONE)
        code = attach_key(tool, mount, false, invitation);
    free(mount);
    free(replica);
    return code;
}

static int grant_with_key(struct tool *tool, struct request *request, const char *name, const char *path,
                          const char *key_path, struct invitation *invitation)
{
    const struct link_keys own = tool->keys;
    struct item_principal principal = {0};
    bool is_known;
    int code = principal_look_up(tool, name, &is_known, &principal);
    if (code == EXIT_DONE)
        code = principal_check_directory(tool, path);
    if (code != EXIT_DONE)
        return code;
    if (!is_known || principal.granted_keys == 0) {
        unlink(key_path); /* The principal was revoked, or an earlier invite was killed before the grant. */
        code = principal_submit_with_key(tool, request, &request->grant.key, name, key_path);
        return code == EXIT_DONE ? attach_key(tool, key_path, false, invitation) : code;
    }
    if (access(key_path, F_OK) != 0)
        return fail("%s already has a key, which is not in %s; run pactctl invite on a host that uses the key", name,
                    key_path);
    code = attach_key(tool, key_path, false, invitation); /* An outdated key must fail before the grant changes. */
    tool_use(tool, NULL, &own);
    return code == EXIT_DONE ? principal_submit(tool, request, name) : code;
}

/* `words` are NAME, PATH, and r or rw. */
static int take_granted_key(struct tool *tool, char **words, struct request *request, struct invitation *invitation)
{
    char *directory = mem_format("%s/" INVITED, tool->config_dir);
    char *key_path = mem_format("%s/%s.key", directory, words[0]);
    const bool is_new = mkdir(directory, 0700) == 0, json = tool->json;
    int code = is_new || errno == EEXIST ? EXIT_DONE : fail("%s: %s", directory, strerror(errno));
    tool->json = false; /* The invitation is the only output. */
    if (code == EXIT_DONE)
        code = grant_with_key(tool, request, words[0], words[1], key_path, invitation);
    tool->json = json;
    if (code != EXIT_DONE && is_new)
        rmdir(directory);
    free(key_path);
    free(directory);
    return code;
}

static int find_cluster(struct tool *tool)
{
    char text[PATH_MAX];
    struct link_keys keys;
    const int code = tool_find(tool);
    if (code != EXIT_DONE)
        return code;
    if (tool->key_source != NULL && tool->keys.present)
        return EXIT_DONE;
    if (access(tool->default_key, F_OK) == 0 || errno != ENOENT)
        if (keys_read(tool->default_key, &keys, text, sizeof text) != ERR_OK)
            return fail("%s", text);
    return fail("this host has no key of a cluster in %s; run pactctl init or pactctl join first", tool->config_dir);
}

static void print_invitation(const struct tool *tool, const struct invitation *invitation)
{
    char *line = invitation_encode(invitation);
    if (tool->json)
        json_print(json_pack("{s:s}", "invitation", line));
    else
        puts(line);
    free(line);
    if (isatty(STDOUT_FILENO))
        fputs("This line contains a key: keep it secret. On the other host, run pactctl join - and paste it.\n",
              stderr);
}

static int parse_grant(int count, char **words, struct request *request)
{
    const int code = principal_parse_grant("invite --grant", count, words, request);
    if (code != EXIT_DONE)
        return code;
    if (strcmp(words[0], "mount") == 0)
        return usage("mount is the principal of mount.key; choose another name, or leave out --grant");
    /* The name becomes part of a path. The replicas check the other rules. */
    const bool fits = strchr(words[0], '/') == NULL && strlen(words[0]) <= LIMIT_PRINCIPAL_BYTES;
    return fits ? EXIT_DONE : principal_refuse_name(words[0]);
}

int command_invite(struct tool *tool, int count, char **words)
{
    static const struct option options[] = {
        {"replica", no_argument, NULL, 'r'}, {"grant", no_argument, NULL, 'g'}, {0}};
    struct invitation invitation = {0};
    struct request request = {.kind = OP_GRANT};
    bool replica = false, grant = false;
    for (int c; (c = getopt_long(count, words, "+", options, NULL)) != -1;) {
        if (c == '?')
            return usage("invite: bad option or value: %s", words[optind - 1]);
        replica |= c == 'r';
        grant |= c == 'g';
    }
    if (grant ? replica : count != optind)
        return usage("invite takes either --replica, or --grant NAME PATH r|rw, or nothing");
    int code = grant ? parse_grant(count - optind, words + optind, &request) : EXIT_DONE;
    if (code == EXIT_DONE)
        code = find_cluster(tool);
    if (code == EXIT_DONE)
        code = grant ? take_granted_key(tool, words + optind, &request, &invitation)
                     : take_host_keys(tool, replica, &invitation);
    if (code != EXIT_DONE)
        return code;
    tool_update_servers(tool, invitation.servers);
    print_invitation(tool, &invitation);
    return EXIT_DONE;
}
