/* export: writes a directory with everything below it as a tar archive. */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/client/text/moment.h"
#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/archive/subtree.h"
#include "fs/pactctl/tar/tar.h"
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

static int write_archive(struct tool *tool, struct subtree *subtree, struct output *output)
{
    struct tar_written written = {0};
    char text[TEXT_BYTES];
    const bool is_output = output->file == stdout;
    int code = subtree_load(tool, subtree);
    if (code == EXIT_DONE && !tar_write(subtree->top, output->file, &written, text, sizeof text))
        code = fail("%s", text);
    const uint64_t zxid = code == EXIT_DONE ? state_zxid(subtree->state) : 0;
    state_free(subtree->state);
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
    const char *backup = NULL, *when = NULL;
    int code = EXIT_DONE;
    for (int c; (c = option_next(count, words, "+", options)) != -1;) {
        if (c == '?')
            return usage_if(option_refusal(words[0]));
        if (c == 'f')
            backup = optarg;
        else if ((code = parse_moment(optarg, &moment)) != EXIT_DONE)
            return code;
        else
            when = optarg;
    }
    if (backup != NULL && when != NULL)
        return usage("export takes either --at or --from");
    if (count - optind != 1 && count - optind != 2)
        return WRONG_ARGUMENTS;
    if (backup != NULL && is_same_file(backup, words[count - 1]))
        return usage("%s is the backup itself; give the archive another name", words[count - 1]);
    struct subtree subtree = {.path = count - optind == 2 ? words[optind] : "/", .when = when, .backup = backup};
    code = check_path(subtree.path);
    if (code == EXIT_DONE)
        code = output_open(&output, words[count - 1]);
    return code == EXIT_DONE ? write_archive(tool, &subtree, &output) : code;
}
