/* pactctl - the tool for people and scripts. */
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/apply/apply.h"
#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/completion.h"
#include "fs/pactctl/setup/setup.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/os/descriptors.h"
#include "proto/os/signals.h"

struct command {
    const char *name;
    int (*run)(struct tool *tool, int count, char **words);
    const char *letters; /* its own options, as for getopt */
    const char *arguments, *help;
};

static const struct command commands[] = {
    {"init", command_init, "", "[--no-start] ADDRESS",
     "Create a cluster: make its keys, start its first replica and mount /mnt/pact.\n"
     "ADDRESS is this host's, as HOST or HOST:PEERPORT:CLIENTPORT.\n"
     "--no-start  only write the files, and print the commands that start the programs"},
    {"invite", command_invite, "", "[--once] [--expires DURATION] [--replica | --grant NAME PATH r|rw]",
     "Print an invitation with which another host can mount the tree. Keep it secret.\n"
     "--once              admit only one host\n"
     "--expires DURATION  admit hosts only for this long, such as 1h\n"
     "--replica           also make the host a member\n"
     "--grant             let the host act as the principal NAME, with access to PATH only"},
    {"invitations", command_invitations, "", "[withdraw ID]",
     "List the invitations that can still admit a host, or withdraw one."},
    {"join", command_join, "", "[--no-start] [--name NAME] [--address ADDRESS] -",
     "Read an invitation from standard input, join its cluster and mount /mnt/pact.\n"
     "--no-start         only write the files, and print the commands that start the programs\n"
     "--name NAME        set the name under which the cluster knows this host\n"
     "--address ADDRESS  set the address of a new member; by default it is detected"},
    {"leave", command_leave, "", "[--delete-data] [--force]",
     "Take this host out of its cluster: remove its member, unmount, and revoke its key.\n"
     "--delete-data  also delete the data of its replica\n"
     "--force        leave even if the cluster does not answer, or cannot do without this member"},
    {"keygen", command_keygen, "", "[--after FILE] DIR",
     "Create replica.key and mount.key in DIR. DIR is created if it is missing.\n"
     "--after FILE  create successors of the replica.key in FILE, which stays valid"},
    {"hosts", command_hosts, "", "", "List the hosts with their roles, access, addresses, versions and locks."},
    {"host", command_host, "n",
     "revoke (NAME | --self) | prune --unseen TIME [-n] | rekey [--name NAME] | retire-shared-key [--force | --old] "
     "[PRINCIPAL]",
     "revoke             refuse a host's key, end its sessions and free its locks\n"
     "prune              revoke the hosts that have had no session for TIME; with -n, only list them\n"
     "rekey              give this host a key of its own, or a new key for a new replica.key\n"
     "retire-shared-key  refuse the key that the hosts of a principal have shared (default: mount)\n"
     "--force            retire the key even if a host still uses it\n"
     "--old              keep the newest key of pactctl rekey, and retire only the older keys"},
    {"status", command_status, "", "", "Show the epoch, and the members with their roles and zxids."},
    {"health", command_health, "", "", "Exit with status 0 if a leader is known and answers, and with 1 otherwise."},
    {"ls", command_ls, "R", "[-R] [PATH]",
     "List the children of a znode.\n"
     "-R  list the whole subtree"},
    {"stat", command_stat, "", "PATH", "Print a znode's metadata."},
    {"get", command_get, "", "PATH", "Print a znode's data."},
    {"set", command_set, "", "[--if-version N] PATH VALUE",
     "Replace a znode's data. If VALUE is -, read it from standard input.\n"
     "--if-version N  replace the data only if the znode has version N"},
    {"edit", command_edit, "", "PATH",
     "Edit a znode's data in $VISUAL or $EDITOR.\n"
     "Nothing is written if another client has changed the znode in the meantime."},
    {"create", command_create, "dsect:p", "[-p] [-d] [-s] [-e | -t TTL | -c] PATH [VALUE]",
     "Create a file that contains VALUE, or a directory if there is no VALUE.\n"
     "If VALUE is -, read it from standard input.\n"
     "-p      also create missing parent directories\n"
     "-d      create a directory that has VALUE as its data\n"
     "-s      append a sequence number to the name\n"
     "-e      create an ephemeral znode, which exists until pactctl is interrupted\n"
     "-t TTL  set a time to live, such as 30s\n"
     "-c      create a container"},
    {"mkdir", command_mkdir, "p", "[-p] PATH…",
     "Create directories.\n"
     "-p  also create missing parents; an existing directory is not an error"},
    {"rm", command_rm, "r", "[-r | --if-version N] PATH",
     "Delete a znode.\n"
     "-r              delete the whole subtree\n"
     "--if-version N  delete the znode only if it has version N"},
    {"txn", command_txn, "", "FILE",
     "Run the create, set, rm and check lines of FILE as one transaction.\n"
     "A check line is: check [--if-version N | --absent] PATH\n"
     "If FILE is -, read the lines from standard input."},
    {"apply", command_apply, "n", "[-n] [--delete] [--force] [--steps] DIRECTORY PATH",
     "Give PATH the content of a local directory, without .git, in one transaction.\n"
     "-n        change nothing; show the plan, with a diff of each text\n"
     "--delete  also delete the znodes that DIRECTORY lacks\n"
     "--force   delete a znode even if it has a grant or a held lock\n"
     "--steps   use several transactions if one is too small"},
    {"revert", command_revert, "n", "[-n] [--force] [--steps] (--to WHEN | --from BACKUP) PATH",
     "Give PATH its earlier content, in one transaction. Newer znodes are deleted.\n"
     "--to WHEN      the state after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
     "--from BACKUP  the state in a backup\n"
     "-n, --force and --steps are as for apply."},
    {"export", command_export, "", "[--at WHEN | --from BACKUP] [PATH] FILE",
     "Write a directory and everything below it to a tar archive.\n"
     "If FILE is -, write to standard output.\n"
     "--at WHEN      export the state after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
     "--from BACKUP  read the directory from a backup instead of from the replicas"},
    {"import", command_import, "fnl:a:", "[-f] [-n] [-l DIR] [-a FILE] SOURCE [PATH]",
     "Copy znodes from SOURCE. SOURCE is a tar archive (- for standard input), the\n"
     "dataDir of a stopped ZooKeeper, or HOST:PORT of a running one.\n"
     "-f       replace existing znodes\n"
     "-n       change nothing; report what SOURCE contains, and all that would not work\n"
     "-l DIR   read ZooKeeper's transaction logs from DIR, its dataLogDir\n"
     "-a FILE  authenticate to ZooKeeper with the first line of FILE"},
    {"backup", command_backup, "", "[--check | --stale] FILE | --retain COUNT [--metrics FILE] DIR",
     "Write the whole state to FILE, for use with restore or pactd --restore.\n"
     "If FILE is -, write to standard output.\n"
     "--check         only read and verify FILE\n"
     "--stale         if no majority is left, back up a surviving replica\n"
     "--retain COUNT  add a verified backup to DIR, and keep only the newest COUNT\n"
     "--metrics FILE  write the time of the last success to FILE, for Prometheus"},
    {"restore", command_restore, "", "[--force | --again] FILE",
     "Restart this host's replica from a backup. Run the command on each member.\n"
     "If FILE is -, read the backup from standard input.\n"
     "--force  replace a cluster that still has its data; all writes since the backup are given up\n"
     "--again  do so even if that cluster was restored from the same backup"},
    {"watch", command_watch, "r", "[-r] [PATH] [-- COMMAND…]",
     "Print a line, or run COMMAND, for each change to PATH or its children.\n"
     "Stop when PATH itself is deleted or replaced.\n"
     "-r  watch the whole subtree"},
    {"log", command_log, "r", "[-r] [--since WHEN] [--follow] [PATH]",
     "List who changed PATH or its children, with the newest change last.\n"
     "Without PATH, list all changes, including those of grants and members.\n"
     "-r            list the changes of the whole subtree\n"
     "--since WHEN  begin after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
     "--follow      wait for further changes"},
    {"sync", command_sync, "", "", "Wait until every transaction committed before the call is visible."},
    {"sessions", command_sessions, "", "", "List the sessions of connected clients."},
    {"locks", command_locks, "", "", "List the holders of locks, and the processes that wait for locks."},
    {"lock", command_lock, "sxnw:E:t:om", "[-s] [-n | -w SECONDS] [-E STATUS] [-t TIME] [-o] [-m] PATH COMMAND…",
     "Run COMMAND while holding a lock. flock takes the same lock on a mount.\n"
     "-s          take a shared lock\n"
     "-n          give up at once if the lock is not available\n"
     "-w SECONDS  give up after waiting for SECONDS\n"
     "-E STATUS   set the exit status for giving up (default: 1)\n"
     "-t TIME     set the timeout of the session (1s to 300s; default 10s)\n"
     "-o          leave the processes running that outlive COMMAND\n"
     "-m          do not wait until this host's mounts are up to date"},
    {"elect", command_elect, "d:t:om", "[-d DATA] [-t TIME] [-o] [-m] PATH COMMAND…",
     "Wait to become the leader of an election, and then run COMMAND.\n"
     "Each candidate has an entry in the directory PATH. The first entry leads.\n"
     "-d DATA  store DATA in this candidate's entry\n"
     "-t, -o and -m are as for lock."},
    {"hold", command_hold, "o", "[-o] PATH COMMAND…",
     "Run COMMAND, and end it if PATH or the session of its mount is lost.\n"
     "PATH is a local path in a mount: a node with {owner}, or a locked file.\n"
     "-o  leave the processes running that outlive COMMAND"},
    {"grant", command_grant, "", "[--as UID:GID] [--key-out FILE] NAME PATH r|rw",
     "Give the principal NAME read (r) or read and write (rw) access to a subtree.\n"
     "--key-out FILE  write the key of a new principal to FILE\n"
     "--as UID:GID    make all requests of the principal act as this user"},
    {"revoke", command_revoke, "", "NAME [PATH]",
     "Revoke a principal's access to PATH.\n"
     "Without PATH, revoke all access and disconnect the principal."},
    {"rekey", command_rekey, "", "(--key-out FILE | --end-old) NAME",
     "Replace a principal's key, in two steps.\n"
     "--key-out FILE  create a new key; the old key stays valid\n"
     "--end-old       revoke the old key, once all hosts have the new key"},
    {"whoami", command_whoami, "", "[PATH]", "Show whose key is in use, and what the key may do at PATH."},
    {"principals", command_principals, "", "", "List the principals and their permissions."},
    {"member", command_member, "", "add ID=HOST:PEERPORT:CLIENTPORT [--observer] | remove ID | replace ID=…",
     "Change the members of a running ensemble. Wait until a new member has caught up.\n"
     "--observer  add a member that never votes"},
    {"limits", command_limits, "", "[tree=SIZE|default] [file=SIZE|default]",
     "Show the memory limit of the whole tree with the amount in use, and the limit of a file.\n"
     "With an argument such as tree=512M or file=1M, set that limit."},
    {"digest", command_digest, "", "", "Print a hash of the whole state, and the zxid of that state."},
    {"completion", command_completion, "", "bash|zsh", "Print a shell script that completes commands and paths."},
};
enum { COMMANDS = sizeof commands / sizeof commands[0] };

void list_commands(const char *argument, char *to, size_t cap)
{
    size_t len = 0;
    *to = '\0';
    for (size_t i = 0; i < COMMANDS && len < cap; i++)
        if (strstr(commands[i].arguments, argument) != NULL)
            len += (size_t)snprintf(to + len, cap - len, " %s", commands[i].name);
}

static void print_indented(const char *text, int indent)
{
    while (*text != '\0') {
        const int len = (int)strcspn(text, "\n");
        printf("%*s%.*s\n", indent, "", len, text);
        text += text[len] == '\n' ? len + 1 : len;
    }
}

/* Prints the help of one command, or of all commands if `command` is NULL. */
static void print_help(const struct command *command)
{
    if (command != NULL) {
        printf("usage: pactctl [OPTION]… %s %s\n\n", command->name, command->arguments);
        print_indented(command->help, 2);
        puts("\nFor the options that all commands take, see pactctl --help.");
        return;
    }
    puts("usage: pactctl [-s SERVERS] [--key FILE] [--config-dir DIR] [--json] COMMAND …\n\nCommands:");
    for (size_t i = 0; i < COMMANDS; i++) {
        printf("  %s %s\n", commands[i].name, commands[i].arguments);
        print_indented(commands[i].help, 6);
    }
    puts("  help [COMMAND]\n      Print this help, or the help of one command.");
    puts("\nOptions:"
         "\n  -s, --servers SERVERS   the replicas: HOST:CLIENTPORT[,…] or embedded:DIR; the default is"
         "\n                          $PACTFS_SERVERS, then /etc/pactfs/servers, then " DEFAULT_SERVERS
         "\n  -k, --key FILE          mount.key, replica.key or a granted key; the default is"
         "\n                          $PACTFS_KEY, then /etc/pactfs/mount.key"
         "\n      --config-dir DIR    use DIR in place of " DEFAULT_CONFIG_DIR
         "\n  -j, --json              print JSON, one object per line"
         "\n  -h, --help              print this help"
         "\n  -V, --version           print the version"
         "\n\nExit status: 0 on success, 1 on failure, 2 for an invalid command line.");
}

static const char default_config_dir[] = DEFAULT_CONFIG_DIR;

#define LETTERS "s:k:jhV"
enum {
    OF_COMMANDS = 1, /* a long option that one of the commands reads */
    CONFIG_DIR,
};
static const struct option options[] = {
    {"servers", required_argument, NULL, 's'},
    {"key", required_argument, NULL, 'k'},
    {"config-dir", required_argument, NULL, CONFIG_DIR},
    {"json", no_argument, NULL, 'j'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {"if-version", required_argument, NULL, OF_COMMANDS},
    {"after", required_argument, NULL, OF_COMMANDS},
    {"check", no_argument, NULL, OF_COMMANDS},
    {"stale", no_argument, NULL, OF_COMMANDS},
    {"as", required_argument, NULL, OF_COMMANDS},
    {"key-out", required_argument, NULL, OF_COMMANDS},
    {"end-old", no_argument, NULL, OF_COMMANDS},
    {"observer", no_argument, NULL, OF_COMMANDS},
    {"at", required_argument, NULL, OF_COMMANDS},
    {"since", required_argument, NULL, OF_COMMANDS},
    {"follow", no_argument, NULL, OF_COMMANDS},
    {"from", required_argument, NULL, OF_COMMANDS},
    {"again", no_argument, NULL, OF_COMMANDS},
    {"delete-data", no_argument, NULL, OF_COMMANDS},
    {"no-start", no_argument, NULL, OF_COMMANDS},
    {"address", required_argument, NULL, OF_COMMANDS},
    {"replica", no_argument, NULL, OF_COMMANDS},
    {"grant", no_argument, NULL, OF_COMMANDS},
    {"once", no_argument, NULL, OF_COMMANDS},
    {"expires", required_argument, NULL, OF_COMMANDS},
    {"name", required_argument, NULL, OF_COMMANDS},
    {"self", no_argument, NULL, OF_COMMANDS},
    {"force", no_argument, NULL, OF_COMMANDS},
    {"old", no_argument, NULL, OF_COMMANDS},
    {"unseen", required_argument, NULL, OF_COMMANDS},
    {"delete", no_argument, NULL, OF_COMMANDS},
    {"steps", no_argument, NULL, OF_COMMANDS},
    {"to", required_argument, NULL, OF_COMMANDS},
    {"retain", required_argument, NULL, OF_COMMANDS},
    {"metrics", required_argument, NULL, OF_COMMANDS},
    {0},
};

/* The last value counts, so that a command line can override the options of an alias. */
static void take_value(const char **field, const char *unset, const char *name)
{
    if (*field != unset && strcmp(*field, optarg) != 0)
        fail("warning: --%s is given twice, and only the last value counts: %s is ignored", name, *field);
    *field = optarg;
}

/* Returns true if the option, such as --help, leaves nothing more to do. */
static bool take_option(struct tool *tool, const struct command *command, int c)
{
    switch (c) {
    case 's':
        take_value(&tool->servers, NULL, "servers");
        return false;
    case 'k':
        take_value(&tool->key_path, NULL, "key");
        return false;
    case CONFIG_DIR:
        take_value(&tool->config_dir, default_config_dir, "config-dir");
        return false;
    case 'j':
        tool->json = true;
        return false;
    case 'h':
        print_help(command);
        return true;
    default:
        puts("pactctl " PACT_VERSION);
        return true;
    }
}

/* Reads the option at words[0], which may combine several letters, and returns how many words it has. Sets *own if the
 * command must read or refuse the option. Sets *done if nothing more is left to do. */
static int read_option(struct tool *tool, const struct command *command, char **words, bool *own, bool *done)
{
    static char program[] = "pactctl";
    char letters[32], *next[] = {program, words[0], words[1], NULL};
    snprintf(letters, sizeof letters, "+%s" LETTERS, command->letters);
    *own = false;
    optind = 0;
    do {
        int c = getopt_long(words[1] != NULL ? 3 : 2, next, letters, options, NULL);
        *own |= c == '?' || c == OF_COMMANDS || strchr(command->letters, c) != NULL;
        if (c == '?')
            return 1;
        if (!*own && take_option(tool, command, c))
            *done = true;
    } while (optind < 2 && !*done);
    return optind - 1;
}

/* Moves the command's own options before its arguments, and takes out the options that all commands share. A value, a
 * command to run and the words after "--" are never options. Returns true if nothing is left to do. */
static bool arrange_words(struct tool *tool, const struct command *command, int *count, char **words)
{
    bool takes_value = strstr(command->arguments, "VALUE") != NULL, own, done = false;
    bool takes_command = strstr(command->arguments, "PATH COMMAND") != NULL;
    int options_end = 1, end = 1, i = 1;
    while (i < *count && strcmp(words[i], "--") != 0 && !done && !(takes_command && end > options_end)) {
        bool is_long = strncmp(words[i], "--", 2) == 0;
        bool is_value = takes_value && end == options_end + 1 && (*words[options_end] == '/' || !is_long);
        if (is_value || words[i][0] != '-' || words[i][1] == '\0') {
            words[end++] = words[i++];
            continue;
        }
        char *option[] = {words[i], words[i + 1]};
        int taken = read_option(tool, command, &words[i], &own, &done);
        i += taken;
        if (!own)
            continue;
        memmove(&words[options_end + taken], &words[options_end], (size_t)(end - options_end) * sizeof *words);
        memcpy(&words[options_end], option, (size_t)taken * sizeof *words);
        options_end += taken;
        end += taken;
    }
    while (i < *count)
        words[end++] = words[i++];
    words[end] = NULL;
    *count = end;
    return done;
}

/* The exit code, once all that was printed has gone out. */
static int finish_command(int code)
{
    return fflush(stdout) != 0 || ferror(stdout) ? fail("cannot write the output") : code;
}

static const struct command *find_command(const char *name)
{
    for (size_t i = 0; i < COMMANDS; i++)
        if (strcmp(commands[i].name, name) == 0)
            return &commands[i];
    usage("no command %s; pactctl --help lists them", name);
    return NULL;
}

static int command_help(int count, char **words)
{
    const bool is_named = count > 1 && strcmp(words[1], "help") != 0;
    const struct command *command = is_named ? find_command(words[1]) : NULL;
    if (is_named && command == NULL)
        return EXIT_USAGE;
    print_help(command);
    return finish_command(EXIT_DONE);
}

static int run_command(struct tool *tool, int count, char **words)
{
    if (strcmp(words[0], "help") == 0)
        return command_help(count, words);
    const struct command *command = find_command(words[0]);
    if (command == NULL)
        return EXIT_USAGE;
    if (arrange_words(tool, command, &count, words))
        return finish_command(EXIT_DONE);
    if (usage_if(find_repeat(count, words, command->letters, options)) != EXIT_DONE)
        return EXIT_USAGE;
    int code = command->run(tool, count, words);
    tool_close(tool);
    return finish_command(code);
}

int main(int argc, char **argv)
{
    struct tool tool = {.config_dir = default_config_dir};
    opterr = 0;
    descriptors_fill_standard();
    signals_mask_end(SIG_UNBLOCK);
    for (int c; (c = option_next(argc, argv, "+" LETTERS, options)) != -1;) {
        if (c == '?')
            return usage_if(option_refusal(NULL));
        if (c == OF_COMMANDS)
            return usage("%s must follow the command that takes this option; see pactctl --help",
                         argv[optind - (optarg == argv[optind - 1] ? 2 : 1)]);
        if (take_option(&tool, NULL, c))
            return finish_command(EXIT_DONE);
    }
    if (optind == argc)
        return usage("which command? See pactctl --help");
    return run_command(&tool, argc - optind, argv + optind);
}
