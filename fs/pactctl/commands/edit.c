/* edit: opens a znode's data in the user's editor. The user's text is never lost: if it cannot be written back, the
 * temporary file stays and its path is printed. */
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/job/runner.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/explain.h"
#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"
#include "proto/os/draft_file.h"
#include "proto/os/stderr_line.h"

struct text {
    char *at;
    size_t len; /* bytes */
};

struct editing {
    struct tool *tool;
    const char *path;
    uint64_t id; /* The write goes to this id, so it cannot hit another znode that has taken the name. */
    int64_t version;
    struct text before;
    char *directory, *copy; /* The local paths of the temporary directory and file. */
    int lock; /* The locked directory, or -1. The editor inherits the lock, because the editor can outlive pactctl. */
};

static int read_node(struct editing *editing)
{
    struct reply reply = {0};
    struct query_item item;
    int code = connect_without_tree(editing->tool, FOR_QUERIES, NULL);
    if (code == EXIT_DONE)
        code = ask_path(editing->tool, editing->path, 0, TELL_CONTENT, &reply, &item);
    tool_close(editing->tool); /* The editor may stay open for days. */
    if (code == EXIT_DONE) {
        editing->id = item.node.stat.id;
        editing->version = item.node.stat.version;
        editing->before.len = item.node.data.len;
        editing->before.at = mem_copy(item.node.data.at, item.node.data.len);
        if (item.node.stat.kind == KIND_SYMLINK)
            code = fail("%s is a symbolic link: edit its target", editing->path);
    }
    reply_free(&reply);
    return code;
}

/* --- the copy --- */

#define RANDOM_PART "XXXXXX"

static const char *temporary_directory(void)
{
    const char *named = getenv("TMPDIR");
    return named != NULL && *named != '\0' ? named : "/tmp";
}

/* Another edit can remove the empty directory before the lock is taken. */
static int make_private_directory(struct editing *editing)
{
    for (;;) {
        editing->directory = mem_format("%s/pactctl-%" PRIx64 "-" RANDOM_PART, temporary_directory(), editing->id);
        if (mkdtemp(editing->directory) == NULL)
            break;
        editing->lock = open(editing->directory, O_RDONLY | O_DIRECTORY);
        if (editing->lock < 0 && errno != ENOENT)
            break;
        if (editing->lock >= 0) {
            if (flock(editing->lock, LOCK_EX) != 0 || is_open_as(editing->lock, editing->directory))
                return EXIT_DONE;
            close(editing->lock);
            editing->lock = -1;
        }
        free(editing->directory);
    }
    return fail("%s: %s", editing->directory, strerror(errno));
}

/* The copy gets a private directory and the znode's own name, because editors choose their mode by the suffix. */
static int make_copy(struct editing *editing)
{
    struct where at = where_of(editing->path);
    uint32_t len = last_name_bytes(at);
    const char *name = (const char *)at.path.at + at.path.len - len;
    if (make_private_directory(editing) != EXIT_DONE)
        return EXIT_FAILED;
    editing->copy = mem_format("%s/%.*s", editing->directory, len > 0 ? (int)len : 4, len > 0 ? name : "root");
    const int error =
        draft_file_write_bytes(editing->copy, editing->before.at, editing->before.len, 0600, DRAFT_CREATES);
    return error == 0 ? EXIT_DONE : fail("%s: %s", editing->copy, strerror(error));
}

/* Reads the edited file. Most editors add a final newline, which is removed if the original had none. */
static bool read_copy(const struct editing *editing, struct text *text)
{
    const struct text *before = &editing->before;
    FILE *file = fopen(editing->copy, "re");
    /* Reading just past the limit is enough for the write to be refused. */
    text->at = file != NULL ? read_input(file, LIMIT_FILE_BYTES + 2, &text->len) : NULL;
    bool whole = text->at != NULL && !ferror(file);
    if (!whole)
        fail("%s: %s", editing->copy, strerror(errno));
    if (file != NULL)
        fclose(file);
    if (!whole)
        return false;
    if (before->len > 0 && before->at[before->len - 1] != '\n' && text->len > 0 && text->at[text->len - 1] == '\n')
        text->len--;
    return true;
}

static void remove_copy(const struct editing *editing)
{
    if (editing->copy != NULL)
        unlink(editing->copy);
    if (editing->directory != NULL)
        rmdir(editing->directory); /* This fails if the editor has left a file there. */
}

/* --- the copies of earlier edits --- */

static bool is_same_text(const struct text *one, const struct text *other)
{
    return one->len == other->len && memcmp(one->at, other->at, one->len) == 0;
}

/* A second file may be an editor's record of unsaved changes, which needs the copy. */
static bool has_only_known_text(const struct editing *earlier, DIR *directory, const struct text *now)
{
    struct text text = {0};
    size_t files = 0;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        files += strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
    const bool is_known = files == 0 || (files == 1 && access(earlier->copy, F_OK) == 0 && read_copy(earlier, &text) &&
                                         (is_same_text(&text, &earlier->before) || is_same_text(&text, now)));
    free(text.at);
    return is_known;
}

static void tidy_earlier_edit(const struct editing *editing, const char *name, const struct text *now)
{
    struct editing earlier = {.before = editing->before, .directory = mem_format("%s/%s", temporary_directory(), name)};
    struct stat status;
    earlier.copy = mem_format("%s%s", earlier.directory, strrchr(editing->copy, '/'));
    const bool is_own = lstat(earlier.directory, &status) == 0 && S_ISDIR(status.st_mode) && status.st_uid == geteuid();
    DIR *directory = is_own ? opendir(earlier.directory) : NULL;
    if (directory != NULL && flock(dirfd(directory), LOCK_EX | LOCK_NB) == 0) {
        if (has_only_known_text(&earlier, directory, now))
            remove_copy(&earlier);
        else
            stderr_line("pactctl", "an earlier edit has left other text in %s", earlier.directory);
    }
    if (directory != NULL)
        closedir(directory);
    free(earlier.directory);
    free(earlier.copy);
}

/* `now` is the znode's present data. */
static void tidy_earlier_edits(const struct editing *editing, const struct text *now)
{
    const char *own = strrchr(editing->directory, '/') + 1;
    DIR *above = opendir(temporary_directory());
    if (above == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(above)) != NULL;)
        if (strlen(entry->d_name) == strlen(own) && strncmp(entry->d_name, own, strlen(own) - strlen(RANDOM_PART)) == 0)
            tidy_earlier_edit(editing, entry->d_name, now);
    closedir(above);
}

/* --- editing --- */

static const char *editor(void)
{
    const char *visual = getenv("VISUAL"), *plain = getenv("EDITOR");
    return visual != NULL && *visual != '\0' ? visual : plain != NULL && *plain != '\0' ? plain : "vi";
}

/* The editor runs through the shell, because its command may have several words, as in "code --wait". */
static int run_editor(struct runner *runner, const struct editing *editing)
{
    char shell[] = "sh", option[] = "-c", *script;
    script = mem_format("%s \"$@\"", editor());
    char *const command[] = {shell, option, script, shell, editing->copy, NULL};
    int code = runner_start(runner, command);
    free(script);
    if (code == EXIT_DONE)
        code = runner_finish(runner);
    if (runner->told_to_end)
        runner_stop(runner);
    return code;
}

static int write_back(const struct editing *editing, const struct text *text)
{
    struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {.kind = EDIT_PUT, .data = {text->at, text->len}}};
    struct request request = {.kind = OP_WRITE};
    request.write = (struct op_write){
        .at = {.id = editing->id}, .version = editing->version, .edits = edits, .count = text->len > 0 ? 2 : 1};
    struct result result;
    int code = connect_without_tree(editing->tool, FOR_WRITES, NULL);
    if (code != EXIT_DONE)
        return code;
    tool_submit(editing->tool, &request, &result);
    if (result.code == ERR_BAD_VERSION)
        return fail("%s: another has changed it meanwhile", editing->path);
    if (result.code == ERR_NO_NODE)
        return fail("%s: another has removed or replaced it meanwhile", editing->path);
    if (result.code != ERR_OK)
        return fail("%s: %s", editing->path, explain_change(editing->tool, where_of(editing->path), result.code));
    print_done(editing->tool, editing->path, result.zxid);
    return EXIT_DONE;
}

/* Writes the edited copy back if it has changed. `code` is the editor's exit code. */
static int take_back(const struct editing *editing, int code)
{
    struct text text = {0};
    if (!read_copy(editing, &text))
        return EXIT_FAILED;
    bool same = is_same_text(&text, &editing->before);
    if (code != EXIT_DONE)
        fail("%s: the editor failed, and nothing was written", editing->path);
    else if (same)
        stderr_line("pactctl", "%s: not changed", editing->path);
    else
        code = write_back(editing, &text);
    if (code == EXIT_DONE)
        tidy_earlier_edits(editing, &text);
    free(text.at);
    if (code == EXIT_DONE || same)
        remove_copy(editing);
    else
        stderr_line("pactctl", "what you have written is in %s", editing->copy);
    return code;
}

static void free_editing(struct editing *editing)
{
    free(editing->before.at);
    free(editing->directory);
    free(editing->copy);
    if (editing->lock >= 0)
        close(editing->lock);
}

int command_edit(struct tool *tool, char **words)
{
    struct editing editing = {.tool = tool, .lock = -1};
    struct runner runner;
    editing.path = words[0];
    runner_begin(&runner);
    tool->mask = &runner.mask;
    int code = read_node(&editing);
    if (code == EXIT_DONE)
        code = make_copy(&editing);
    if (code == EXIT_DONE)
        code = take_back(&editing, run_editor(&runner, &editing));
    else
        remove_copy(&editing);
    tool_close(tool);
    free_editing(&editing);
    return runner_end(&runner, code);
}
