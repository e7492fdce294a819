#include "fs/mount/worker/saved_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/client/servers.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/worker/saved_view.h"
#include "proto/base/memory.h"
#include "proto/os/replace_file.h"
#include "replica/state/base/hash.h"
#include "replica/state/base/wire.h"

static const char magic[] = "pactfs-cache 1\n";
static const char before_members[] = ",,"; /* To an earlier release, the members are just more servers. */
enum { MAGIC_BYTES = sizeof magic - 1, SUM_BYTES = crypto_generichash_BYTES };

struct saved_file {
    int directory;
    char *name, *temporary;
};

/* --- opening --- */

static bool lies_within(const char *path, const char *directory)
{
    const size_t len = strlen(directory);
    return !strncmp(path, directory, len) && (!path[len] || path[len] == '/');
}

/* Returns the directory's descriptor, or -1 with the reason in *wrong. A mount that wrote into itself would wait for
 * itself when it stops, and could never read the file at its start. */
static int open_directory(const char *directory, const char *mountpoint, const char **wrong)
{
    char *real = lies_within(directory, mountpoint) ? NULL : realpath(directory, NULL);
    const bool is_inside = lies_within(real ? real : directory, mountpoint);
    free(real);
    *wrong = "the file must lie outside the mount";
    if (is_inside)
        return -1;
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT && (!mkdir(directory, 0700) || errno == EEXIST))
        fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    *wrong = strerror(errno);
    return fd;
}

/* The temporary name depends on the mountpoint. So two mounts that were given the same file never mix their bytes, and
 * killed mounts leave no growing heap of files. */
int saved_file_open(const char *path, const char *mountpoint, struct saved_file **file, char *text, size_t text_len)
{
    const char *name = strrchr(path, '/') + 1, *wrong;
    char *directory = mem_copy(path, (size_t)(name - path));
    const int fd = open_directory(directory, mountpoint, &wrong);
    struct stat found;
    free(directory);
    if (fd < 0)
        return error_say(ERR_IO, text, text_len, "cache=%s: %s", path, wrong);
    if (!fstatat(fd, name, &found, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) && !S_ISREG(found.st_mode)) {
        close(fd);
        return error_say(ERR_INVALID, text, text_len, "cache=%s: not a regular file", path);
    }
    if (sodium_init() < 0) {
        close(fd);
        return error_say(ERR_IO, text, text_len, "libsodium does not start");
    }
    *file = mem_alloc(sizeof **file);
    **file = (struct saved_file){
        fd, mem_text(name), mem_format("%s.%08x.new", name, (unsigned)hash_bytes(mountpoint, strlen(mountpoint), 0))};
    return ERR_OK;
}

void saved_file_close(struct saved_file *file)
{
    if (!file)
        return;
    close(file->directory);
    free(file->name);
    free(file->temporary);
    free(file);
}

/* --- the format --- */

static void sum_up(struct bytes first, struct bytes second, uint8_t sum[SUM_BYTES])
{
    crypto_generichash_state hash;
    crypto_generichash_init(&hash, NULL, 0, SUM_BYTES);
    crypto_generichash_update(&hash, first.at, first.len);
    crypto_generichash_update(&hash, second.at, second.len);
    crypto_generichash_final(&hash, sum, SUM_BYTES);
}

static void sum_up_keys(const struct link_keys *keys, uint8_t sum[SUM_BYTES])
{
    const size_t len = keys->present ? LINK_KEY_BYTES : 0;
    sum_up((struct bytes){keys->psk, len}, (struct bytes){keys->public_key, len}, sum);
}

static bool share_a_server(struct bytes saved, const char *servers)
{
    char *list = mem_format(",%.*s,", (int)saved.len, (const char *)saved.at);
    bool found = false;
    for (size_t len; *servers && !found; servers += len + (servers[len] == ',')) {
        len = strcspn(servers, ",");
        char *one = mem_format(",%.*s,", (int)len, servers);
        found = strstr(list, one);
        free(one);
    }
    free(list);
    return found;
}

static char *find_members(struct bytes servers)
{
    char *list = mem_format("%.*s", (int)servers.len, (const char *)servers.at);
    const char *mark = strstr(list, before_members);
    char *members = mark ? mem_text(mark + strlen(before_members)) : NULL;
    free(list);
    return members;
}

static const char *parse_content(struct bytes content, const struct saved_owner *owner, struct saved *saved)
{
    static const char damaged[] = "the file is damaged";
    uint8_t sum[SUM_BYTES];
    if (content.len < MAGIC_BYTES + SUM_BYTES)
        return damaged;
    struct reader in = {content.at, content.len - SUM_BYTES, false};
    sum_up((struct bytes){in.at, in.left}, (struct bytes){"", 0}, sum);
    if (memcmp(sum, in.at + in.left, SUM_BYTES) != 0)
        return damaged;
    if (!bytes_equal(get_bytes(&in, MAGIC_BYTES), bytes_of_text(magic)))
        return "the file has an unknown format";
    sum_up_keys(owner->keys, sum);
    if (!bytes_equal(get_bytes(&in, SUM_BYTES), (struct bytes){sum, SUM_BYTES}))
        return "the file was saved with another key";
    saved->root = get_u64(&in);
    const struct bytes servers = get_bytes(&in, get_u32(&in));
    if (!share_a_server(servers, owner->servers))
        return "the file was saved from other servers";
    saved->members = find_members(servers);
    saved->view = saved_view_read((struct bytes){in.at, in.left});
    return saved->view ? NULL : damaged;
}

/* --- reading --- */

/* Whoever can write the file decides what the mount shows. */
static const char *read_open_file(int fd, const struct saved_owner *owner, struct saved *saved)
{
    struct stat found;
    if (fstat(fd, &found))
        return strerror(errno);
    if (found.st_uid != geteuid() || (found.st_mode & (S_IWGRP | S_IWOTH)))
        return "another user can write the file";
    if (found.st_size > LIMIT_CACHE_FILE_BYTES)
        return strerror(EFBIG);
    const size_t size = (size_t)found.st_size;
    uint8_t *content = mem_alloc(size + 1);
    size_t len = 0;
    ssize_t got = 0;
    while (len < size && (got = read(fd, content + len, size - len)) > 0)
        len += (size_t)got;
    const char *wrong = got < 0 ? strerror(errno) : parse_content((struct bytes){content, len}, owner, saved);
    saved->date_ns = found.st_mtim.tv_sec > 0 ? inode_ns(found.st_mtim) : 1;
    free(content);
    return wrong;
}

const char *saved_file_read(const struct saved_file *file, const struct saved_owner *owner, struct saved *saved)
{
    const int fd = openat(file->directory, file->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    *saved = (struct saved){0};
    if (fd < 0)
        return strerror(errno);
    const char *wrong = read_open_file(fd, owner, saved);
    close(fd);
    return wrong;
}

void saved_clear(struct saved *saved)
{
    state_free(saved->view);
    free(saved->members);
    *saved = (struct saved){0};
}

/* --- writing --- */

static bool write_fully(int fd, struct bytes bytes)
{
    for (size_t done = 0; done < bytes.len;) {
        const ssize_t len = write(fd, (const uint8_t *)bytes.at + done, bytes.len - done);
        if (len < 0)
            return false;
        done += (size_t)len;
    }
    return true;
}

static int replace_content(const struct saved_file *file, struct bytes head, struct bytes records)
{
    uint8_t sum[SUM_BYTES];
    sum_up(head, records, sum);
    unlinkat(file->directory, file->temporary, 0);
    const int fd = openat(file->directory, file->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    const bool is_written =
        write_fully(fd, head) && write_fully(fd, records) && write_fully(fd, (struct bytes){sum, sizeof sum});
    const int error = is_written ? replace_with(fd, file->directory, file->temporary, file->name) : errno;
    if (error)
        unlinkat(file->directory, file->temporary, 0);
    close(fd);
    return error;
}

int saved_file_write(const struct saved_file *file, const struct saved_owner *owner, uint64_t root,
                     struct bytes records)
{
    char servers[2 * SERVERS_TEXT_BYTES + sizeof before_members];
    snprintf(servers, sizeof servers, "%s%s%s", owner->servers, owner->members ? before_members : "",
             owner->members ? owner->members : "");
    const size_t servers_len = strlen(servers);
    const size_t head_len = MAGIC_BYTES + SUM_BYTES + sizeof root + sizeof(uint32_t) + servers_len;
    if (head_len + records.len + SUM_BYTES > LIMIT_CACHE_FILE_BYTES)
        return EFBIG;
    uint8_t *head = mem_alloc(head_len), key_sum[SUM_BYTES];
    struct writer out = {head};
    sum_up_keys(owner->keys, key_sum);
    put_bytes(&out, magic, MAGIC_BYTES);
    put_bytes(&out, key_sum, SUM_BYTES);
    put_u64(&out, root);
    put_u32(&out, (uint32_t)servers_len);
    put_bytes(&out, servers, servers_len);
    const int error = replace_content(file, (struct bytes){head, head_len}, records);
    free(head);
    return error;
}

int saved_file_confirm(const struct saved_file *file)
{
    return utimensat(file->directory, file->name, NULL, AT_SYMLINK_NOFOLLOW) ? errno : 0;
}

int saved_file_remove(const struct saved_file *file)
{
    return (unlinkat(file->directory, file->name, 0) && errno != ENOENT) || fsync(file->directory) ? errno : 0;
}
