/* request_fields.h - the fields of a request that can make it large, and that a draft therefore carries. */
#ifndef PACT_REQUEST_FIELDS_H
#define PACT_REQUEST_FIELDS_H

#include "proto/request.h"

enum field_kind {
    FIELD_DATA, /* of a file or directory */
    FIELD_PATH,
    FIELD_OTHER /* an ACL list, an extended attribute, or a symlink's target */
};

/* Visits the fields of all operations, empty ones too. The order is part of the format of drafts. `visit` may change a
 * field only if the request is that of a request_copy. */
void request_each_field(const struct request *request, void (*visit)(void *arg, struct bytes *field, enum field_kind),
                        void *arg);

/* Returns whether the request may be too large for one entry. */
bool request_is_large(const struct request *request);
/* Returns a copy of the request's largest data, which the caller unrefs, or NULL if no data has more than one block. */
struct data *request_new_body(const struct request *request);

/* A request with its own operations and edits. The bytes of its fields are still borrowed. */
struct request_copy {
    struct request request;
    struct request *ops;
    struct edit *edits;
};
void request_copy_init(struct request_copy *copy, const struct request *request);
void request_copy_free(struct request_copy *copy);

#endif
