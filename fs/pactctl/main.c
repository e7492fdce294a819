/* pactctl - the tool for people and scripts. */
#include <getopt.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/pactctl.h"
#include "replica/net/descriptors.h"
#include "replica/net/signals.h"
#include "replica/net/stderr_line.h"

struct command {
    const char *name;
    int (*run)(struct tool *tool, int count, char **words);
    const char *letters; /* its own options, as for getopt */
    const char *arguments, *help;
};

static const struct command commands[] = {
    {"keygen", command_keygen, "", "[--after FILE] DIR",
     "make replica.key and mount.key; DIR is made if missing; --after: the replica.key in use, which stays valid"},
    {"status", command_status, "", "", "members, roles, epoch, zxids"},
    {"health", command_health, "", "", "exit status 0 if a leader is known and answers, 1 if not"},
    {"ls", command_ls, "R", "[-R] [PATH]", "list children (with all below: -R)"},
    {"stat", command_stat, "", "PATH", "a znode's metadata"},
    {"get", command_get, "", "PATH", "print a znode's data"},
    {"set", command_set, "", "[--if-version N] PATH VALUE", "replace data (VALUE -: from standard input)"},
    {"edit", command_edit, "", "PATH", "change a znode's data in $VISUAL or $EDITOR, unless another was faster"},
    {"create", command_create, "dsect:p", "[-p] [-d] [-s] [-e | -t TTL | -c] PATH [VALUE]",
     "a file with VALUE (-: from standard input), or without one a directory (-d: a directory with data); -s "
     "sequential, -e ephemeral (stays until interrupted), -t 30s TTL, -c container, -p with the directories above"},
    {"mkdir", command_mkdir, "p", "[-p] PATH…",
     "make directories (-p: with those above; one that is there is no error)"},
    {"rm", command_rm, "r", "[-r | --if-version N] PATH", "delete (with all below: -r)"},
    {"txn", command_txn, "", "FILE", "create, set, rm and check lines of FILE (-: standard input), all or nothing"},
    {"export", command_export, "", "[--at ZXID|-10m] [PATH] FILE",
     "write a directory, with all below it, as a tar archive (-: standard output); --at: as it was then"},
    {"import", command_import, "fna:", "[-f] [-n] [-a FILE] SOURCE [PATH]",
     "take over what is in SOURCE: a tar archive (-: standard input); or a ZooKeeper's znodes: version-2, the "
     "directory "
     "of a stopped one, or HOST:PORT of one that runs; -f replace what is here, -n only say what there is, -a be the "
     "user that FILE names"},
    {"backup", command_backup, "", "[--check | --stale] FILE",
     "write all there is to FILE (-: standard output), for pactd --restore; --check: only read FILE, and say whether "
     "it "
     "is whole; --stale: without a majority, take what a replica that is left has"},
    {"watch", command_watch, "r", "[-r] [PATH] [-- COMMAND…]",
     "a line, or a run of COMMAND, for each change of PATH and its children (all below: -r), until PATH itself is "
     "gone"},
    {"sync", command_sync, "", "", "wait until all that was committed before is seen here"},
    {"sessions", command_sessions, "", "", "who is connected"},
    {"locks", command_locks, "", "", "who holds a lock, who waits for one"},
    {"lock", command_lock, "sxnw:E:", "[-s] [-n | -w SECONDS] [-E STATUS] PATH COMMAND…",
     "run a command while holding a lock, the one that flock takes on a mount; -s shared, -n do not wait, -w wait so "
     "long, -E exit status if it was not to be had (1)"},
    {"elect", command_elect, "d:", "[-d DATA] PATH COMMAND…",
     "run a command while leading: the first entry below PATH leads; -d what others read in it"},
    {"grant", command_grant, "", "[--as UID:GID] [--key-out FILE] NAME PATH r|rw",
     "let the holders of a key read, or read and change, a directory and all below it; for a new NAME --key-out makes "
     "the key; --as: whoever they are on their hosts, they act as this user"},
    {"revoke", command_revoke, "", "NAME [PATH]",
     "take a directory away from them again, or all: then they are cut off"},
    {"rekey", command_rekey, "", "(--key-out FILE | --end-old) NAME",
     "make another key for NAME, beside the one that it has; then, when all hosts have it, end the old one"},
    {"whoami", command_whoami, "", "[PATH]", "whose key this is, and what it lets one do there"},
    {"principals", command_principals, "", "", "who may do what"},
    {"member", command_member, "", "add ID=HOST:PEERPORT:CLIENTPORT [--observer] | remove ID | replace ID=…",
     "change who the replicas are, while they run; waits until a new one has caught up. --observer: it never votes"},
    {"limits", command_limits, "", "[tree=SIZE|tree=default]",
     "print the limit on the memory of the whole tree and how much is used, or set the limit, such as tree=512M"},
    {"digest", command_digest, "", "", "a hash of the whole state, and its zxid"},
    {"completion", command_completion, "", "bash|zsh", "print what makes a shell complete commands and paths"},
};
enum { COMMANDS = sizeof commands / sizeof commands[0] };

size_t usage_line;

void list_commands(const char *argument, char *to, size_t cap)
{
    size_t len = 0;
    *to = '\0';
    for (size_t i = 0; i < COMMANDS && len < cap; i++)
        if (strstr(commands[i].arguments, argument) != NULL)
            len += (size_t)snprintf(to + len, cap - len, " %s", commands[i].name);
}

__attribute__((format(printf, 2, 0))) static void complain(size_t line, const char *format, va_list arguments)
{
    char prefix[48] = "pactctl";
    if (line != 0)
        snprintf(prefix, sizeof prefix, "pactctl: line %zu", line);
    stderr_vline(prefix, format, arguments);
}

int fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    complain(0, format, arguments);
    va_end(arguments);
    return EXIT_FAILED;
}

int usage(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    complain(usage_line, format, arguments);
    va_end(arguments);
    return EXIT_USAGE;
}

/* Of one command, or of all if it is NULL. */
static void print_help(const struct command *command)
{
    if (command != NULL) {
        printf("usage: pactctl [OPTION]… %s %s\n\n  %s\n\nOptions of every command: see pactctl --help\n",
               command->name, command->arguments, command->help);
        return;
    }
    puts("usage: pactctl [-s SERVERS] [--key FILE] [--json] COMMAND …\n");
    for (size_t i = 0; i < COMMANDS; i++)
        printf("  %s %s\n      %s\n", commands[i].name, commands[i].arguments, commands[i].help);
    puts("  help [COMMAND]\n      this, or what one command takes");
    puts("\n  -s, --servers SERVERS   HOST:CLIENTPORT[,…] or embedded:DIR; else $PACTFS_SERVERS, else what"
         "\n                          /etc/pactfs/servers lists, else " DEFAULT_SERVERS
         "\n  -k, --key FILE          the cluster's mount.key or replica.key; else $PACTFS_KEY, else"
         "\n                          /etc/pactfs/mount.key"
         "\n  -j, --json              answers as JSON, one object a line"
         "\n  -h, --help  -V, --version"
         "\n\nExit status: 0 done, 1 it failed, 2 the call's words are wrong.");
}

void wait_for_signal(void)
{
    const sigset_t set = signals_to_end();
    int number;
    sigwait(&set, &number);
}

void block_signals(void)
{
    signals_mask_end(SIG_BLOCK);
}

#define LETTERS "s:k:jhV"
enum { OF_COMMANDS = 1 }; /* a command's own, beside its letters */
static const struct option options[] = {
    {"servers", required_argument, NULL, 's'},
    {"key", required_argument, NULL, 'k'},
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
    {0},
};

/* True: it was all that was asked for. */
static bool take_option(struct tool *tool, const struct command *command, int c)
{
    switch (c) {
    case 's':
        tool->servers = optarg;
        return false;
    case 'k':
        tool->key_path = optarg;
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

/* Reads the option at words[0], or several letters in one. Returns how many words it has. *own: they are the command's
 * to read, or to refuse. *done: it was all that was asked for. */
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

/* Brings a command's words into the order in which it reads them: its own options, then the rest. Those of every
 * command are taken out. What is data, a command to run, or follows "--", is no option, whatever it looks like. True:
 * nothing is left to do. */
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
    optind = 0; /* commands call getopt anew */
    int code = command->run(tool, count, words);
    tool_close(tool);
    return finish_command(code);
}

int main(int argc, char **argv)
{
    struct tool tool = {0};
    opterr = 0;
    descriptors_fill_standard();
    signals_mask_end(SIG_UNBLOCK);
    for (int c; (c = getopt_long(argc, argv, "+" LETTERS, options, NULL)) != -1;) {
        if (c == '?' || c == OF_COMMANDS)
            return usage("bad option or missing value: %s; see pactctl --help", argv[optind - 1]);
        if (take_option(&tool, NULL, c))
            return finish_command(EXIT_DONE);
    }
    if (optind == argc)
        return usage("which command? See pactctl --help");
    return run_command(&tool, argc - optind, argv + optind);
}
