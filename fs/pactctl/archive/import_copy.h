/* import_copy.h - a private copy of an import's destination: the directory, the names that the import touches there,
 * and the key's permissions. The copy runs the same state machine as the replicas, so it applies the same rules to a
 * request. */
#ifndef PACT_IMPORT_COPY_H
#define PACT_IMPORT_COPY_H

#include "fs/pactctl/tool/ask.h"

/* A name below the import's directory. */
struct copied_name {
    uint64_t parent;      /* The id of its directory on the replicas. */
    uint64_t parent_here; /* The id of its directory in the copy. */
    char *name;
    struct node_stat stat; /* Its stat on the replicas. */
};

/* Begins as {0}. */
struct import_copy {
    struct state *state;
    uint64_t session, number;  /* The session and number of the last request. Session 0 has full access. */
    struct copied_name *names; /* Each name comes after its directory. */
    size_t count, capacity;
    struct copied_id *ids; /* The first is that of the znode with which the copy began. */
    uint8_t *filler;       /* These bytes stand in for real data. */
    size_t filler_bytes;
};

/* Starts the copy with the znode in `item`, and plain directories above it. `place` is its path from the root. Returns
 * ERR_OK or an error code. */
int copy_begin(struct import_copy *copy, uint32_t state_version, struct where place, const struct query_item *item);
/* Adds these children of the first znode, each with its subtree. Data is replaced by filler of the same size.
 * Attributes, policies and ACLs are copied with TELL_CONTENT, but not with TELL_STAT. Returns ERR_OK or the error of a
 * query. */
int copy_names(struct import_copy *copy, struct tool *tool, const struct paths *names, enum query_detail detail);
/* Sets the limit of a file. Call it after copy_names, since existing files may be larger. */
int copy_file_limit(struct import_copy *copy, uint64_t bytes);
/* Restricts later requests to the permissions in `access`, the result of a QUERY_ACCESS. Returns ERR_OK or an error
 * code. */
int copy_rights(struct import_copy *copy, const struct query_item *access);
/* Applies a request to the copy and returns its code. Unless `id` is NULL, *id is set to the result's id. */
int copy_apply(struct import_copy *copy, const struct request *request, uint64_t *id);
void copy_free(struct import_copy *copy);

#endif
