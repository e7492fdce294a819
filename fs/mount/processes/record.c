#include "fs/mount/processes/record.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uthash.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/log.h"
#include "proto/base/memory.h"
#include "proto/os/replace_file.h"
#include "replica/state/base/hash.h"

enum {
    RECORD_BYTES = 16 * 1024 * 1024, /* a larger file is none of ours */
    LOCK_TRIES = 100,                /* 1 s */
    LOCK_WAIT_MS = 10,
    HEAD_LINES = 5,
    LINE_BYTES = 128,
    NEEDLESS_LINES = 1024, /* stale lines allowed, plus one per holder, before a rewrite */
};

struct line {
    struct record_holder holder;
    UT_hash_handle hh;
};

struct record {
    char path[PATH_MAX], new_path[PATH_MAX + 8]; /* empty: nothing is recorded */
    char boot[64];                               /* the machine's */
    char *servers, *mountpoint;
    bool rebooted; /* what was found is of another boot */
    struct client_identity previous;
    struct record_holder *previous_holders;
    size_t previous_count;

    struct mutex lock; /* of what is below */
    int fd;            /* locked with flock(2) as long as this pactfs lives; -1: none */
    bool is_restoring; /* The file stays as the previous worker has left it. */
    struct client_identity session;
    struct line *lines;
    size_t written; /* lines in the file */
};

/* Returns whether the file shows this process's session and holders. */
static bool has_own_file(const struct record *record)
{
    return record->session.session != 0 && !record->is_restoring;
}

/* --- the place --- */

bool record_directory(char *path, size_t cap)
{
    const char *runtime = geteuid() == 0 ? "/run" : getenv("XDG_RUNTIME_DIR");
    struct stat stat_of;
    if (!runtime || *runtime != '/' || snprintf(path, cap, "%s/pactfs", runtime) >= (int)cap)
        return false;
    if (mkdir(path, 0700) && errno != EEXIST)
        return false;
    return !lstat(path, &stat_of) && S_ISDIR(stat_of.st_mode) && stat_of.st_uid == geteuid() &&
           !(stat_of.st_mode & 022);
}

static void find_path(struct record *record)
{
    char directory[PATH_MAX - 32];
    uint64_t hash = hash_bytes(record->mountpoint, strlen(record->mountpoint) + 1, 0);
    hash = hash_bytes(record->servers, strlen(record->servers) + 1, hash);
    if (!record_directory(directory, sizeof directory)) {
        log_line("who holds locks is not recorded: there is no directory for it in /run or $XDG_RUNTIME_DIR");
        return;
    }
    snprintf(record->path, sizeof record->path, "%s/%016" PRIx64, directory, hash);
    snprintf(record->new_path, sizeof record->new_path, "%s.new", record->path);
}

/* Reads the boot id. If the kernel gives none it stays empty, and all boots look the same. */
static void find_boot(struct record *record)
{
    FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
    if (file && !fgets(record->boot, sizeof record->boot, file))
        record->boot[0] = 0;
    record->boot[strcspn(record->boot, "\n")] = 0;
    if (file)
        fclose(file);
}

/* --- reading --- */

static bool read_hex(const char *text, uint8_t *to, size_t bytes)
{
    return strlen(text) == 2 * bytes && strspn(text, "0123456789abcdef") == 2 * bytes &&
           sodium_hex2bin(to, bytes, text, 2 * bytes, NULL, NULL, NULL) == 0;
}

static bool read_session(const char *text, struct client_identity *session)
{
    char nonce[64], secret[64], cluster[64], end;
    return sscanf(text, "%" SCNu64 " %63s %63s %63s%c", &session->session, nonce, secret, cluster, &end) == 4 &&
           session->session && read_hex(nonce, session->nonce, sizeof session->nonce) &&
           read_hex(secret, session->secret, sizeof session->secret) &&
           read_hex(cluster, session->cluster, sizeof session->cluster);
}

/* Adds or updates a holder's line. A killed pactfs's keys only match up its own lines; they mean nothing to the next
 * pactfs. */
static void add_line(struct record *record, const struct record_holder *holder)
{
    struct line *line;
    HASH_FIND(hh, record->lines, &holder->key, sizeof holder->key, line);
    if (!line) {
        line = mem_new(sizeof *line);
        line->holder.key = holder->key;
        HASH_ADD(hh, record->lines, holder.key, sizeof line->holder.key, line);
    }
    line->holder = *holder;
}

static bool remove_line(struct record *record, uint64_t key)
{
    struct line *line;
    HASH_FIND(hh, record->lines, &key, sizeof key, line);
    if (!line)
        return false;
    HASH_DELETE(hh, record->lines, line);
    free(line);
    return true;
}

static bool read_holder(struct record *record, const char *text)
{
    struct record_holder holder = {0};
    char end;
    int len = 0;
    if (sscanf(text, "+ %" SCNu64 " %d %d %" SCNu64 "%n %" SCNu64 "%n", &holder.key, &holder.pid, &holder.group,
               &holder.noted, &len, &holder.claim, &len) >= 4 &&
        !text[len] && holder.key && holder.pid >= 0 && holder.group >= 0 && (holder.pid || holder.group)) {
        add_line(record, &holder);
        return true;
    }
    if (sscanf(text, "- %" SCNu64 "%c", &holder.key, &end) != 1)
        return false;
    remove_line(record, holder.key);
    return true;
}

/* Returns whether `text` is `word` followed by `what`. */
static bool says(const char *text, const char *word, const char *what)
{
    size_t len = strlen(word);
    return !strncmp(text, word, len) && !strcmp(text + len, what);
}

static bool read_line(struct record *record, size_t number, const char *text)
{
    if (number == 0)
        return !strcmp(text, "pactfs-record 2");
    if (number == 1) {
        record->rebooted = !says(text, "boot ", record->boot);
        return !strncmp(text, "boot ", 5);
    }
    if (number == 2)
        return says(text, "servers ", record->servers);
    if (number == 3)
        return says(text, "mountpoint ", record->mountpoint);
    if (number == HEAD_LINES - 1)
        return !strncmp(text, "session ", 8) && read_session(text + 8, &record->previous);
    return read_holder(record, text);
}

static void clear_lines(struct record *record)
{
    struct line *line, *next;
    HASH_ITER(hh, record->lines, line, next)
    {
        HASH_DELETE(hh, record->lines, line);
        free(line);
    }
}

/* Moves the holders just read to `previous_holders`, unless the machine has rebooted. From now on `lines` holds this
 * pactfs's own holders. */
static void take_previous(struct record *record)
{
    const struct line *line;
    record->previous_holders = mem_array(HASH_COUNT(record->lines) + 1, sizeof *record->previous_holders);
    for (line = record->rebooted ? NULL : record->lines; line; line = line->hh.next)
        record->previous_holders[record->previous_count++] = line->holder;
    clear_lines(record);
}

static bool parse_record(struct record *record, char *text)
{
    size_t number = 0;
    for (char *end; (end = strchr(text, '\n')); text = end + 1) {
        *end = 0;
        if (!read_line(record, number++, text))
            return false;
    }
    return number >= HEAD_LINES;
}

static bool read_record(struct record *record, int fd)
{
    struct stat stat_of;
    if (fstat(fd, &stat_of) || !S_ISREG(stat_of.st_mode) || stat_of.st_uid != geteuid() || (stat_of.st_mode & 077) ||
        stat_of.st_size > RECORD_BYTES)
        return false;
    size_t len = (size_t)stat_of.st_size;
    char *text = mem_alloc(len + 1);
    bool read_all = pread(fd, text, len, 0) == (ssize_t)len && !memchr(text, 0, len);
    text[len] = 0;
    read_all = read_all && parse_record(record, text);
    free(text);
    return read_all;
}

/* Locks the file, with retries: a pactfs that was just killed may not have exited yet. */
static int lock_file(int fd)
{
    const struct timespec wait = {.tv_nsec = LOCK_WAIT_MS * 1000000L};
    int code, tries = LOCK_TRIES;
    while ((code = flock(fd, LOCK_EX | LOCK_NB)) && errno == EWOULDBLOCK && --tries)
        nanosleep(&wait, NULL);
    return code;
}

static bool is_of_session(struct record *record, int fd, const uint8_t *nonce)
{
    const bool is_same =
        nonce && read_record(record, fd) && memcmp(record->previous.nonce, nonce, SESSION_NONCE_BYTES) == 0;
    record->previous = (struct client_identity){0};
    clear_lines(record);
    return is_same;
}

/* Opens and locks the file that a killed pactfs left. Returns -1 if there is none, or if a running pactfs holds it. */
static int open_file(struct record *record, const uint8_t *nonce)
{
    struct stat stat_of;
    int fd;
    do {
        fd = open(record->path, O_RDWR | O_APPEND | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        if (fd < 0)
            return -1;
        if (lock_file(fd) != ERR_OK && !is_of_session(record, fd, nonce)) {
            log_line("who holds locks is not recorded: another pactfs is at %s", record->mountpoint);
            record->path[0] = 0;
            close(fd);
            return -1;
        }
        stat_of.st_nlink = 1;
        if (!fstat(fd, &stat_of) && !stat_of.st_nlink)
            close(fd); /* it was replaced just now */
    } while (!stat_of.st_nlink);
    return fd;
}

struct record *record_open(const char *servers, const char *mountpoint)
{
    return record_continue(servers, mountpoint, NULL);
}

struct record *record_continue(const char *servers, const char *mountpoint, const uint8_t *nonce)
{
    struct record *record = mem_new(sizeof *record);
    record->servers = mem_text(servers);
    record->mountpoint = mem_text(mountpoint);
    record->is_restoring = nonce != NULL;
    mutex_init(&record->lock, RANK_RECORD);
    find_boot(record);
    find_path(record);
    record->fd = record->path[0] ? open_file(record, nonce) : -1;
    if (record->fd >= 0 && read_record(record, record->fd)) {
        take_previous(record);
    } else if (record->fd >= 0) {
        log_line("%s is no record of this mount: it is ignored", record->path);
        record->previous = (struct client_identity){0};
        clear_lines(record);
    }
    return record;
}

void record_close(struct record *record, bool clean)
{
    if (!record)
        return;
    if (clean && has_own_file(record) && record->path[0])
        unlink(record->path);
    if (record->fd >= 0)
        close(record->fd);
    clear_lines(record);
    free(record->previous_holders);
    free(record->servers);
    free(record->mountpoint);
    mutex_destroy(&record->lock);
    free(record);
}

const struct client_identity *record_previous(const struct record *record)
{
    return &record->previous;
}

size_t record_previous_holders(const struct record *record, const struct record_holder **list)
{
    *list = record->previous_holders;
    return record->previous_count;
}

/* --- writing, locked --- */

static void print_hex(FILE *to, const uint8_t *bytes, size_t count)
{
    fputc(' ', to);
    for (size_t i = 0; i < count; i++)
        fprintf(to, "%02x", bytes[i]);
}

static const char *holder_line(const struct record_holder *holder, char text[LINE_BYTES])
{
    snprintf(text, LINE_BYTES, "+ %" PRIu64 " %d %d %" PRIu64 " %" PRIu64 "\n", holder->key, holder->pid, holder->group,
             holder->noted, holder->claim);
    return text;
}

static bool print_all(const struct record *record, int fd)
{
    const struct line *line;
    char text[LINE_BYTES];
    int copy = dup(fd);
    FILE *to = copy < 0 ? NULL : fdopen(copy, "w");
    if (!to)
        return false;
    fprintf(to, "pactfs-record 2\nboot %s\nservers %s\nmountpoint %s\nsession %" PRIu64, record->boot, record->servers,
            record->mountpoint, record->session.session);
    print_hex(to, record->session.nonce, sizeof record->session.nonce);
    print_hex(to, record->session.secret, sizeof record->session.secret);
    print_hex(to, record->session.cluster, sizeof record->session.cluster);
    fputc('\n', to);
    for (line = record->lines; line; line = line->hh.next)
        fputs(holder_line(&line->holder, text), to);
    return fclose(to) == 0;
}

/* Stops recording and removes the file, because an outdated record is worse than none. */
static void record_give_up(struct record *record)
{
    log_line("who holds locks is not recorded any more: %s: %s", record->path, strerror(errno));
    unlink(record->path);
    if (record->fd >= 0)
        close(record->fd);
    record->fd = -1;
    record->path[0] = 0;
}

static void write_anew(struct record *record)
{
    if (!record->path[0] || !has_own_file(record))
        return;
    unlink(record->new_path);
    int fd = open(record->new_path, O_RDWR | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
    if (fd >= 0 && !flock(fd, LOCK_EX | LOCK_NB) && print_all(record, fd))
        errno = replace_with(REPLACE_UNSYNCED, AT_FDCWD, record->new_path, record->path);
    if (errno) {
        record_give_up(record);
        if (fd >= 0)
            close(fd);
        return;
    }
    if (record->fd >= 0)
        close(record->fd);
    record->fd = fd;
    record->written = HASH_COUNT(record->lines);
}

static void record_append(struct record *record, const char *text, size_t len)
{
    if (!has_own_file(record) || record->fd < 0)
        return;
    if (++record->written > 2 * HASH_COUNT(record->lines) + NEEDLESS_LINES)
        write_anew(record);
    else if (write(record->fd, text, len) != (ssize_t)len)
        record_give_up(record);
}

void record_begin(struct record *record, const struct client_identity *session)
{
    mutex_lock(&record->lock);
    bool known = record->session.session == session->session;
    record->session = *session;
    if (!known)
        write_anew(record);
    mutex_unlock(&record->lock);
}

void record_end_restore(struct record *record)
{
    mutex_lock(&record->lock);
    record->is_restoring = false;
    write_anew(record);
    mutex_unlock(&record->lock);
}

void record_move(struct record *record, const char *servers, const char *mountpoint)
{
    mutex_lock(&record->lock);
    if (record->path[0] && (strcmp(record->servers, servers) != 0 || strcmp(record->mountpoint, mountpoint) != 0)) {
        char *former = mem_text(record->path);
        free(record->servers);
        free(record->mountpoint);
        record->servers = mem_text(servers);
        record->mountpoint = mem_text(mountpoint);
        find_path(record);
        write_anew(record);
        unlink(former);
        free(former);
    }
    mutex_unlock(&record->lock);
}

void record_add(struct record *record, const struct record_holder *holder)
{
    char text[LINE_BYTES];
    const size_t len = strlen(holder_line(holder, text));
    mutex_lock(&record->lock);
    add_line(record, holder);
    record_append(record, text, len);
    mutex_unlock(&record->lock);
}

void record_remove(struct record *record, uint64_t key)
{
    char text[64];
    int len = snprintf(text, sizeof text, "- %" PRIu64 "\n", key);
    mutex_lock(&record->lock);
    if (remove_line(record, key))
        record_append(record, text, (size_t)len);
    mutex_unlock(&record->lock);
}
