/* bugs.c - gives pactd and pactctl two bugs of the kind that all replicas share. The linker puts these functions in
 * front of the real ones. */
#include <stdlib.h>

#include "replica/state/apply/apply.h"
#include "replica/state/load/record_read.h"
#include "tests/sim/wrap.h"

WRAP(state_apply);
WRAP(record_read_node);

/* The creation of /poison aborts. */
void __wrap_state_apply(struct state *state, const struct entry *entry, struct result *result, struct changes *changes)
{
    if (entry->request.kind == OP_CREATE && bytes_are(entry->request.create.at.path, "poison"))
        abort();
    __real_state_apply(state, entry, result, changes);
}

/* A znode with the name "unloadable" is refused. */
int __wrap_record_read_node(struct bytes from, struct node **node, uint64_t *parent, size_t *head_len)
{
    const int code = __real_record_read_node(from, node, parent, head_len);
    if (code != ERR_OK || !bytes_are(node_name(*node), "unloadable"))
        return code;
    node_free(*node);
    return ERR_CORRUPT;
}
