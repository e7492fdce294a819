/* import_copy.h - a private tree in which pactctl has copied the place of an import from the replicas: the directory,
 * the names that the import touches there, and the rights of the key. Requests that are applied to it meet the same
 * rules as on the replicas, since it is the same state machine. */
#ifndef PACT_IMPORT_COPY_H
#define PACT_IMPORT_COPY_H

#include "fs/pactctl/ask.h"

/* A name below the import's directory. */
struct copied_name {
    uint64_t parent;      /* the id of its directory on the replicas, … */
    uint64_t parent_here; /* … and in the copy */
    char *name;
    struct node_stat stat; /* on the replicas */
};

/* Begins as {0}. */
struct import_copy {
    struct state *state;
    uint64_t session, number;  /* who applies requests; 0: somebody who may do everything */
    struct copied_name *names; /* each after its directory */
    size_t count, capacity;
    struct copied_id *ids; /* The first is that of the znode with which the copy began. */
    uint8_t *filler;       /* LIMIT_DATA_BYTES, in place of data */
};

/* Begins the copy with the znode that `told` tells of, and plain directories above it. `place` is a path from the root.
 * ERR_OK or why not. */
int copy_begin(struct import_copy *copy, uint32_t state_version, struct where place, const struct told *told);
/* Adds the names of that znode, each with all below it. Data has only its size. Attributes, policies and ACL lists are
 * copied with TELL_CONTENT, but not with TELL_STAT. ERR_OK, or why nobody answers. */
int copy_names(struct import_copy *copy, struct tool *tool, const struct paths *names, enum query_detail detail);
/* From now on requests have only the rights of which the answer to a QUERY_ACCESS tells. ERR_OK or why not. */
int copy_rights(struct import_copy *copy, const struct told *access);
/* Returns the result's code. *id is the result's id; it may be NULL. */
int copy_apply(struct import_copy *copy, const struct request *request, uint64_t *id);
void copy_free(struct import_copy *copy);

#endif
