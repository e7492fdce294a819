/*
 * trail_file.h - the file in which an image of the audit trail outlasts a restart. The functions return 0 or -errno,
 * and may run in any thread. `identity` is that of the store, so a file of another data directory is never read.
 */
#ifndef PACT_TRAIL_FILE_H
#define PACT_TRAIL_FILE_H

#include "proto/codec.h"
#include "replica/store/disk.h"

#define TRAIL_FILE "audit-trail"

/* Replaces the file. After an error or a power loss, the file is either the old one or the new one. The new one is
 * durable after the next sync of the directory, which the commit of a snapshot makes. */
int trail_file_save(const struct disk *disk, const uint8_t *identity, struct bytes image);
/* Fills an empty buffer, which the caller frees in any case. -EBADMSG means that the file is damaged or foreign. */
int trail_file_load(const struct disk *disk, const uint8_t *identity, struct buffer *image);
void trail_file_remove(const struct disk *disk);

#endif
