/* export: writes a directory with everything below it as a tar archive. */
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

static struct {
    const char *when, *backup;
} parsed;

const struct option_row export_options[] = {
    {"--at", OPTION_TEXT(parsed.when, "WHEN", ACCEPTS_MOMENT),
     "export the state after a zxid, or at a time such as -10m or 2026-12-24T18:00"},
    {"--from", OPTION_TEXT(parsed.backup, "BACKUP", "a backup file"),
     "read the directory from a backup instead of from the replicas"},
    {0},
};

int command_export(struct tool *tool, char **words)
{
    const int count = count_words(words);
    struct output output;
    struct moment moment = {0};
    const char *backup = parsed.backup, *when = parsed.when;
    int code = when != NULL ? parse_moment(when, &moment) : EXIT_DONE;
    if (code != EXIT_DONE)
        return code;
    if (backup != NULL && when != NULL)
        return usage("export takes either --at or --from");
    if (backup != NULL && is_same_file(backup, words[count - 1]))
        return usage("%s is the backup itself; give the archive another name", words[count - 1]);
    struct subtree subtree = {.path = count == 2 ? words[0] : "/", .when = when, .backup = backup};
    code = check_path(subtree.path);
    if (code == EXIT_DONE)
        code = output_open(&output, words[count - 1]);
    return code == EXIT_DONE ? write_archive(tool, &subtree, &output) : code;
}
