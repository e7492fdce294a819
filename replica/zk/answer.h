/* answer.h - the fields of replies: of what was read, and of what was changed. Pure. */
#ifndef PACT_ZK_ANSWER_H
#define PACT_ZK_ANSWER_H

#include "replica/zk/convert.h"
#include "replica/zk/output.h"

/* Who asks for what. */
struct asking {
    const struct state *state;
    uint64_t session;
    const char *config; /* the text of /zookeeper/config */
};

/* Whether an operation is one of exists, getData, getACL, getChildren, getChildren2 and getAllChildrenNumber. */
bool answer_can_read(int32_t op);
/* Of these. What the reply does not borrow from `asking` it borrows from `scratch`, whose contents go. An error: why
 * there is nothing to tell. */
enum zk_error answer_read(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                          struct zk_reply *reply);

/* Of getEphemerals: the paths of the session's own znodes that begin with the request's. */
void answer_ephemerals(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                       struct zk_reply *reply);
/* Of whoAmI: users' names, without what proves them. */
void answer_identity(const struct asking *asking, struct output *scratch, struct zk_reply *reply);

/* Appends a text to a list that is all of `scratch`. */
void answer_add_text(struct output *scratch, struct jute_list *list, struct jute_bytes text);

/* Of what has been carried out. */
void answer_change(const struct zk_request *request, const struct op_outcome *outcome, struct output *scratch,
                   struct zk_reply *reply);

#endif
