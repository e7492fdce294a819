#include "fs/mount/base/inode_attr.h"

#include "fs/mount/base/control_ino.h"
#include "replica/state/base/hash.h"

/* The inode number of a version has this bit, then a hash of the version, then the lower half of the znode's id. */
enum { VERSION_NUMBER_BIT = 60, ID_BITS = 32 };

/* Under root=/sub, the kernel's inode 1 is sub. This is unambiguous, because the true root cannot be reached from
 * there. */
fuse_ino_t inode_of(const struct mount *mount, uint64_t id)
{
    return id == mount->root ? FUSE_ROOT_ID : id;
}

uint64_t znode_of(const struct mount *mount, fuse_ino_t ino)
{
    return ino == FUSE_ROOT_ID ? mount->root : ino;
}

/* A descriptor keeps its version, so a program must see by the number that the path leads to another one. nginx and
 * `tail -F` compare nothing else. */
ino_t inode_number(const struct mount *mount, const struct node_stat *stat)
{
    if (!mount->versions || inode_type(stat) != S_IFREG || control_is(stat->id))
        return inode_of(mount, stat->id);
    const uint64_t hash = hash_mix(hash_mix(stat->mzxid) + stat->withheld) % (1ULL << (VERSION_NUMBER_BIT - ID_BITS));
    return 1ULL << VERSION_NUMBER_BIT | hash << ID_BITS | (uint32_t)stat->id;
}

bool inode_number_is_of(uint64_t number, fuse_ino_t ino)
{
    return number >> VERSION_NUMBER_BIT == 1 ? (uint32_t)number == (uint32_t)ino : number == ino;
}

struct timespec inode_time(int64_t ns)
{
    int64_t second = 1000000000, rest = ns % second;
    if (rest < 0)
        rest += second;
    int64_t seconds = ns / second - (ns % second < 0);
    if (seconds != (time_t)seconds) /* A 32-bit time_t ends in 2038. */
        seconds = seconds < 0 ? INT32_MIN : INT32_MAX;
    return (struct timespec){.tv_sec = (time_t)seconds, .tv_nsec = (long)rest};
}

/* 64-bit nanoseconds cover the years 1677 to 2262. A time outside is clamped to the last whole second inside, as the
 * kernel does for any filesystem's range. */
int64_t inode_ns(struct timespec time)
{
    const int64_t second = 1000000000, last = INT64_MAX / second;
    if (time.tv_sec >= last)
        return last * second;
    return time.tv_sec < -last ? -last * second : time.tv_sec * second + time.tv_nsec;
}

mode_t inode_type(const struct node_stat *stat)
{
    switch (stat->kind) {
    case KIND_DIRECTORY:
        return S_IFDIR;
    case KIND_SYMLINK:
        return S_IFLNK;
    case KIND_FILE:
        break;
    }
    return stat->special == SPECIAL_IS_FIFO ? S_IFIFO : stat->special == SPECIAL_IS_SOCKET ? S_IFSOCK : S_IFREG;
}

void inode_attr(const struct mount *mount, const struct node_stat *stat, struct stat *attr)
{
    /* A directory's own data is read through .pact/data; its size here would make no sense to any program. */
    uint64_t size = stat->kind == KIND_DIRECTORY ? stat->children : stat->size;
    /* The link count is unknown if the node has been removed meanwhile. */
    nlink_t names = stat->names ? stat->names : 1;
    *attr = (struct stat){
        .st_ino = inode_number(mount, stat),
        .st_mode = inode_type(stat) | (stat->mode & 07777),
        .st_nlink = stat->kind == KIND_DIRECTORY ? 2 + stat->subdirs : names,
        .st_uid = stat->uid,
        .st_gid = stat->gid,
        .st_size = (off_t)size,
        .st_blksize = LIMIT_BLOCK_BYTES,
        .st_blocks = (blkcnt_t)((stat->size + 511) / 512),
        .st_atim = inode_time(stat->atime_ns),
        .st_mtim = inode_time(stat->mtime_ns),
        .st_ctim = inode_time(stat->ctime_ns),
    };
}

void inode_set_attr(struct node_stat *stat, const struct op_set_attr *op, int64_t now_ns)
{
    if (op->mask & ATTR_MODE)
        stat->mode = op->mode;
    if (op->mask & ATTR_UID)
        stat->uid = op->uid;
    if (op->mask & ATTR_GID)
        stat->gid = op->gid;
    if (op->mask & (ATTR_ATIME | ATTR_ATIME_NOW))
        stat->atime_ns = op->mask & ATTR_ATIME ? op->atime_ns : now_ns;
    if (op->mask & (ATTR_MTIME | ATTR_MTIME_NOW))
        stat->mtime_ns = op->mask & ATTR_MTIME ? op->mtime_ns : now_ns;
    stat->ctime_ns = now_ns;
}
