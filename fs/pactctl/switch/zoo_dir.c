#include "fs/pactctl/switch/zoo_dir.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

#define FENCE_TEXT                                                                                                     \
    "pactd has this data now. This file keeps ZooKeeper from starting: see pactctl to-zookeeper.\nattempt "

#define KEPT_SUFFIX ".before-pactfs-"

struct sibling {
    char name[2 * NAME_MAX];
};

static struct sibling kept_of(const struct zoo_dir *dir, uint64_t attempt)
{
    struct sibling kept;
    char *suffix = dated_name(KEPT_SUFFIX, attempt);
    snprintf(kept.name, sizeof kept.name, "%s%s", dir->name, suffix);
    free(suffix);
    return kept;
}

static struct sibling draft_of(const struct zoo_dir *dir)
{
    struct sibling draft;
    snprintf(draft.name, sizeof draft.name, "%s.from-pactfs", dir->name);
    return draft;
}

/* --- what is there --- */

static int read_fence(struct zoo_dir *dir)
{
    char text[PATH_MAX];
    char *content = read_config_file(dir->path, text, sizeof text);
    if (content == NULL)
        return fail("%s", text);
    dir->state = ZOO_FENCED;
    dir->attempt =
        bytes_begin_with(bytes_of_text(content), FENCE_TEXT) ? strtoull(content + strlen(FENCE_TEXT), NULL, 10) : 0;
    free(content);
    return dir->attempt != 0 ? EXIT_DONE : fail("%s is a file that pactctl has not written", dir->path);
}

static int note_file(const struct local_dir *files, const char *name, void *dir)
{
    (void)files, (void)name;
    ((struct zoo_dir *)dir)->state = ZOO_FILLED;
    return EXIT_DONE;
}

static int find_state(struct zoo_dir *dir)
{
    struct local_dir files = {0};
    const mode_t mode = local_dir_stat(&dir->parent, dir->name).st_mode;
    if (S_ISREG(mode))
        return read_fence(dir);
    dir->state = mode == 0 ? ZOO_MISSING : ZOO_EMPTY;
    if (dir->state == ZOO_MISSING)
        return EXIT_DONE;
    int code = local_dir_enter(&files, &dir->parent, dir->name, NULL);
    if (code == EXIT_DONE)
        code = local_dir_each(&files, note_file, dir);
    local_dir_close(&files);
    return code;
}

int zoo_dir_open(struct zoo_dir *dir, const char *configured)
{
    char real[PATH_MAX];
    *dir = (struct zoo_dir){0};
    if (realpath(configured, real) == NULL)
        return fail("ZooKeeper's directory %s: %s%s", configured, strerror(errno),
                    *configured == '/' ? "" : "; run the command in ZooKeeper's working directory");
    char *named = mem_format("%s/version-2", real);
    dir->path = mem_text(realpath(named, real) != NULL ? real : named);
    free(named);
    dir->name = strrchr(dir->path, '/') + 1;
    snprintf(real, sizeof real, "%.*s", (int)(dir->name - 1 - dir->path), dir->path);
    const int code = local_dir_open(&dir->parent, *real != '\0' ? real : "/");
    return code == EXIT_DONE ? find_state(dir) : code;
}

void zoo_dir_close(struct zoo_dir *dir)
{
    local_dir_close(&dir->parent);
    free(dir->path);
    *dir = (struct zoo_dir){0};
}

char *zoo_dir_files(const struct zoo_dir *dir)
{
    if (dir->state != ZOO_FENCED)
        return mem_text(dir->path);
    return mem_format("%s/%s", dir->parent.path, kept_of(dir, dir->attempt).name);
}

/* A standalone ZooKeeper has no such files. */
static uint32_t read_epoch(const char *directory, const char *name, uint64_t least)
{
    char text[PATH_MAX];
    char *path = mem_format("%s/%s", directory, name), *content = read_config_file(path, text, sizeof text);
    const uint64_t epoch = content != NULL ? strtoull(content, NULL, 10) : 0;
    free(content);
    free(path);
    return (uint32_t)number_min(number_max(epoch, least), INT32_MAX);
}

struct epochs zoo_dir_epochs(const struct zoo_dir *dir, uint64_t zxid)
{
    char *files = zoo_dir_files(dir);
    struct epochs epochs = {.current = read_epoch(files, "currentEpoch", zxid >> 32)};
    epochs.accepted = read_epoch(files, "acceptedEpoch", epochs.current);
    free(files);
    return epochs;
}

bool zoo_dir_has_attempt(const struct zoo_dir *dir, uint64_t attempt)
{
    return local_dir_stat(&dir->parent, kept_of(dir, attempt).name).st_mode != 0;
}

bool zoo_dir_is_own_or_kept(const struct zoo_dir *dir, const char *name)
{
    if (!bytes_begin_with(bytes_of_text(name), dir->name))
        return false;
    const char *suffix = name + strlen(dir->name);
    return *suffix == '\0' || bytes_begin_with(bytes_of_text(suffix), KEPT_SUFFIX);
}

const char *zoo_dir_obstacle(const struct zoo_dir *dir)
{
    struct statx status;
    if (statx(dir->parent.fd, dir->name, 0, 0, &status) == 0 && (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
        return "it is a mount point; mount the disk one directory higher";
    return faccessat(dir->parent.fd, ".", W_OK, 0) == 0 ? NULL : "this user may not change the directory above it";
}

/* --- changes --- */

static int note_change_of(struct zoo_dir *dir)
{
    const int code = find_state(dir);
    return code == EXIT_DONE ? local_dir_sync(&dir->parent) : code;
}

static int exchange_with(struct zoo_dir *dir, const char *other)
{
    if (renameat2(dir->parent.fd, other, dir->parent.fd, dir->name, RENAME_EXCHANGE) != 0)
        return fail("cannot exchange %s and %s: %s", dir->path, other,
                    errno == EINVAL ? "the filesystem has no atomic exchange" : strerror(errno));
    return note_change_of(dir);
}

static int create_empty(const struct zoo_dir *dir)
{
    struct local_dir empty = {0};
    const struct stat like = local_dir_stat(&dir->parent, ".");
    const int code = local_dir_enter(&empty, &dir->parent, dir->name, &like);
    local_dir_close(&empty);
    return code;
}

int zoo_dir_fence(struct zoo_dir *dir, uint64_t attempt)
{
    if (dir->state == ZOO_FENCED)
        return local_dir_sync(&dir->parent);
    if (dir->state == ZOO_MISSING && create_empty(dir) != EXIT_DONE)
        return EXIT_FAILED;
    const struct sibling kept = kept_of(dir, attempt);
    const struct stat like = local_dir_stat(&dir->parent, dir->name);
    char *content = mem_format(FENCE_TEXT "%" PRIu64 "\n", attempt);
    const int code = local_dir_write(&dir->parent, kept.name, content, &like);
    free(content);
    return code == EXIT_DONE ? exchange_with(dir, kept.name) : code;
}

static int replace_deleted_fence(struct zoo_dir *dir, const char *kept)
{
    if (renameat(dir->parent.fd, kept, dir->parent.fd, dir->name) != 0)
        return local_dir_fail(&dir->parent, kept);
    return note_change_of(dir);
}

/* An error after an exchange leaves the known state outdated. A fence that outlasted its journal would pass for an
 * interrupted way back, and the replica's old store would serve. */
int zoo_dir_unfence(struct zoo_dir *dir, uint64_t attempt)
{
    if (find_state(dir) != EXIT_DONE)
        return EXIT_FAILED;
    const struct sibling kept = kept_of(dir, dir->state == ZOO_FENCED ? dir->attempt : attempt);
    if ((dir->state == ZOO_MISSING || dir->state == ZOO_EMPTY) &&
        S_ISDIR(local_dir_stat(&dir->parent, kept.name).st_mode))
        return replace_deleted_fence(dir, kept.name);
    if (dir->state == ZOO_FENCED && exchange_with(dir, kept.name) != EXIT_DONE)
        return EXIT_FAILED;
    return S_ISREG(local_dir_stat(&dir->parent, kept.name).st_mode) ? local_dir_remove(&dir->parent, kept.name)
                                                                    : EXIT_DONE;
}

int zoo_dir_begin_draft(const struct zoo_dir *dir, struct local_dir *draft)
{
    assert(dir->state == ZOO_FENCED);
    struct stat like = local_dir_stat(&dir->parent, kept_of(dir, dir->attempt).name);
    if (!S_ISDIR(like.st_mode)) { /* The operator has deleted the kept files, but the fence has their owner. */
        like = local_dir_stat(&dir->parent, dir->name);
        like.st_mode = S_IRWXU;
    }
    const int code = zoo_dir_discard_draft(dir);
    return code == EXIT_DONE ? local_dir_enter(draft, &dir->parent, draft_of(dir).name, &like) : code;
}

int zoo_dir_publish_draft(struct zoo_dir *dir)
{
    assert(dir->state == ZOO_FENCED);
    const int code = exchange_with(dir, draft_of(dir).name);
    return code == EXIT_DONE ? zoo_dir_discard_draft(dir) : code;
}

int zoo_dir_discard_draft(const struct zoo_dir *dir)
{
    return local_dir_remove(&dir->parent, draft_of(dir).name);
}
