/* The file has the image, and then a hash of the format's name, the store's identity and the image. */
#include "replica/runtime/history/trail_file.h"

#include <errno.h>
#include <sodium.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"

#define TRAIL_TMP TRAIL_FILE ".tmp"

enum {
    HASH_BYTES = crypto_generichash_BYTES,
    MAX_FILE_BYTES = 2 * LIMIT_TRAIL_BYTES, /* The gaps do not count towards the trail's limit. */
};

static void hash_image(const uint8_t *identity, struct bytes image, uint8_t hash[HASH_BYTES])
{
    static const uint8_t format[] = "pactfs audit trail 1";
    crypto_generichash_state state;
    crypto_generichash_init(&state, NULL, 0, HASH_BYTES);
    crypto_generichash_update(&state, format, sizeof format);
    crypto_generichash_update(&state, identity, REPLICA_IDENTITY_BYTES);
    crypto_generichash_update(&state, image.at, image.len);
    crypto_generichash_final(&state, hash, HASH_BYTES);
}

static int write_temporary(const struct disk *disk, struct bytes image, const uint8_t hash[HASH_BYTES])
{
    struct disk_file *file;
    int rc = disk->open(disk->self, TRAIL_TMP, DISK_CREATE, &file);
    if (rc != 0)
        return rc;
    rc = disk->write(disk->self, file, 0, image.at, image.len);
    if (rc == 0)
        rc = disk->write(disk->self, file, image.len, hash, HASH_BYTES);
    if (rc == 0)
        rc = disk->sync(disk->self, file);
    disk->close(disk->self, file);
    return rc;
}

int trail_file_save(const struct disk *disk, const uint8_t *identity, struct bytes image)
{
    uint8_t hash[HASH_BYTES];
    hash_image(identity, image, hash);
    (void)disk->unlink(disk->self, TRAIL_TMP);
    int rc = write_temporary(disk, image, hash);
    if (rc == 0)
        rc = disk->rename(disk->self, TRAIL_TMP, TRAIL_FILE);
    if (rc != 0)
        (void)disk->unlink(disk->self, TRAIL_TMP);
    return rc;
}

static int read_image(const struct disk *disk, struct disk_file *file, const uint8_t *identity, struct buffer *image)
{
    uint8_t hash[HASH_BYTES];
    const int64_t size = disk->size(disk->self, file);
    if (size < HASH_BYTES || size > MAX_FILE_BYTES)
        return size < 0 ? (int)size : -EBADMSG;
    image->at = mem_reserve(image->at, &image->capacity, (size_t)size, 1);
    const int64_t got = disk->read(disk->self, file, 0, image->at, (size_t)size);
    if (got != size)
        return got < 0 ? (int)got : -EBADMSG;
    image->len = (size_t)size - HASH_BYTES;
    hash_image(identity, (struct bytes){image->at, image->len}, hash);
    return memcmp(hash, image->at + image->len, HASH_BYTES) == 0 ? 0 : -EBADMSG;
}

int trail_file_load(const struct disk *disk, const uint8_t *identity, struct buffer *image)
{
    struct disk_file *file;
    int rc = disk->open(disk->self, TRAIL_FILE, DISK_READ, &file);
    if (rc != 0)
        return rc;
    rc = read_image(disk, file, identity, image);
    disk->close(disk->self, file);
    return rc;
}

void trail_file_remove(const struct disk *disk)
{
    (void)disk->unlink(disk->self, TRAIL_FILE);
    (void)disk->unlink(disk->self, TRAIL_TMP);
}
