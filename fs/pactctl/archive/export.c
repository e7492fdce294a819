/* export: writes a directory with everything below it as a tar archive. */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/client/text/moment.h"
#include "fs/pactctl/tar/tar.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/output.h"
#include "fs/pactctl/tool/pactctl.h"

enum { TEXT_BYTES = 1024 };

static void print_written(const struct tool *tool, const struct tar_written *written, uint64_t zxid)
{
    if (tool->json)
        json_print(json_pack("{s:I,s:I,s:I}", "znodes", (json_int_t)written->members, "ephemerals_left_out",
                             (json_int_t)written->left_out, "zxid", (json_int_t)zxid));
    else
        printf("%" PRIu64 " znodes at zxid 0x%" PRIx64 ", %" PRIu64 " ephemerals left out\n", written->members, zxid,
               written->left_out);
}

/* Fails if the key may not read some znode, because an archive without that znode would look complete. */
static int check_whole(const struct state *state)
{
    const struct node *node;
    struct node_stat stat;
    for (uint64_t cursor = 0; (node = state_each_node(state, &cursor)) != NULL;) {
        node_stat(node, &stat);
        if (stat.withheld)
            return fail("permission denied: %s", (const char *)node_name(node).at);
    }
    return EXIT_DONE;
}

/* A zxid in the future means the present. But a decimal number may be a time, such as milliseconds since 1970. */
static int check_reached(const struct tree_load *load, const char *when)
{
    if (when != NULL && moment_is_decimal(when) && load->moment->zxid >> 32 > state_zxid(load->copy) >> 32)
        return fail("zxid %s is in the future; write a time as @SECONDS or 2026-12-24T18:00", when);
    return EXIT_DONE;
}

/* The tree comes from `backup`, or from the replicas if that is NULL. `when` is the value of --at, or NULL. */
static int write_archive(struct tool *tool, const char *backup, const char *when, struct tree_load *load,
                         struct output *output)
{
    struct tar_written written;
    char text[TEXT_BYTES];
    const bool is_output = output->file == stdout;
    int code = backup != NULL ? backup_load(backup, &load->copy) : connect_and_load_tree(tool, load);
    if (code != EXIT_DONE) {
        output_drop(output);
        return code;
    }
    struct state *state = load->copy;
    const struct node *top = find_or_fail(state, load->path);
    if (top == NULL || check_reached(load, when) != EXIT_DONE)
        code = EXIT_FAILED;
    else if ((code = check_whole(state)) == EXIT_DONE && !tar_write(top, output->file, &written, text, sizeof text))
        code = fail("%s", text);
    const uint64_t zxid = state_zxid(state);
    state_free(state);
    if (code != EXIT_DONE)
        output_drop(output);
    else
        code = output_keep(output);
    if (code == EXIT_DONE && !is_output)
        print_written(tool, &written, zxid);
    return code;
}

static bool is_same_file(const char *backup, const char *archive)
{
    struct stat one, other;
    return strcmp(archive, "-") != 0 &&
           (strcmp(backup, "-") == 0 ? fstat(fileno(stdin), &one) : stat(backup, &one)) == 0 &&
           stat(archive, &other) == 0 && one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

int command_export(struct tool *tool, int count, char **words)
{
    static const struct option options[] = {
        {"at", required_argument, NULL, 'a'}, {"from", required_argument, NULL, 'f'}, {0}};
    struct output output;
    struct moment moment = {0};
    struct tree_load load = {0};
    const char *backup = NULL, *when = NULL;
    int code = EXIT_DONE;
    for (int c; (c = getopt_long(count, words, "+", options, NULL)) != -1;) {
        if (c == '?')
            return usage("bad option or missing value: %s", words[optind - 1]);
        if (c == 'f')
            backup = optarg;
        else if ((code = parse_moment(optarg, &moment)) != EXIT_DONE)
            return code;
        else
            when = optarg;
    }
    load.moment = when != NULL ? &moment : NULL;
    if (backup != NULL && load.moment != NULL)
        return usage("export takes either --at or --from");
    if (count - optind != 1 && count - optind != 2)
        return usage("export takes a path, and a file for the archive or - for standard output");
    if (backup != NULL && is_same_file(backup, words[count - 1]))
        return usage("%s is the backup itself; give the archive another name", words[count - 1]);
    load.path = count - optind == 2 ? words[optind] : "/";
    code = check_path(load.path);
    if (code == EXIT_DONE)
        code = output_open(&output, words[count - 1]);
    return code == EXIT_DONE ? write_archive(tool, backup, when, &load, &output) : code;
}
