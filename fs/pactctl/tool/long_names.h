/* long_names.h - translates between the long names that users give and see, and the shortened names of the tree
 * (replica/zk/convert/short_name.h). */
#ifndef PACT_PACTCTL_LONG_NAMES_H
#define PACT_PACTCTL_LONG_NAMES_H

#include "fs/pactctl/tool/pactctl.h"
#include "replica/zk/convert/short_name.h"

/* Shortens the long names of *at. Returns the memory from which *at then borrows, which the caller frees. */
char *shorten_where(struct where *at);
/* Works like client_call for a request whose paths may have long names. */
void tool_submit(struct tool *tool, const struct request *request, struct result *result);
/* Returns the full form of a name of the znode `id`, which the caller frees. The replicas are asked only if the name
 * looks shortened. The name stays as it is if the key may not read the znode. */
char *ask_full_name(struct tool *tool, uint64_t id, struct bytes name);

#endif
