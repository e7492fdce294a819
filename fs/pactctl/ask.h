/* ask.h - what the replicas say of the tree, asked for when it is needed: pactctl has no copy. Only one that is older
 * than this way of asking is followed as a mount would, and answers come from the copy that it sends. */
#ifndef PACT_ASK_TREE_H
#define PACT_ASK_TREE_H

#include "fs/pactctl/pactctl.h"
#include "replica/state/tell.h"

/* An answer, read from the front. Begins as {0}; reply_free in any case. */
struct reply {
    struct bytes left;
    uint8_t *records; /* owned: what the texts of its records borrow from */
    uint64_t zxid;    /* of the state that it is about; 0: it is our own copy */
};
bool reply_next(struct reply *reply, struct told *told);
void reply_free(struct reply *reply);

/* tool_find, then finds a replica that answers. EXIT_DONE, or the exit code after a message. */
int tool_reach(struct tool *tool);
/* With a client of any kind. ERR_OK, or why there is no answer. */
int ask(struct tool *tool, const struct query *query, struct reply *reply);
/* Runs a query that takes no path. If the replica is too old for that kind, the client is replaced by one of tool_open,
 * which copies the whole tree. EXIT_DONE, or the exit code after a message. */
int ask_or_copy(struct tool *tool, enum query_kind kind, bool observer, struct reply *reply);
/* What is at a place. As ask. */
int ask_stat(struct tool *tool, struct where at, struct node_stat *stat);
/* The same of a znode by its path, which is *told; depth as in struct query. EXIT_DONE or, after a message,
 * EXIT_FAILED.
 */
int ask_path(struct tool *tool, const char *path, uint32_t depth, enum query_detail detail, struct reply *reply,
             struct told *told);
/* What the key lets one do at a path, in *told. As ask_path. */
int ask_access(struct tool *tool, const char *path, struct reply *reply, struct told *told);
/* tool_reach, and all that there is of a kind that needs no path. As ask_path. */
int ask_all(struct tool *tool, enum query_kind kind, struct reply *reply);
/* What stood at a path at a moment, with all below it, as a view (told_view), which is the caller's. As ask_path.
 * *state stays as it is if the replicas can only show the whole tree of then. */
int ask_past(struct tool *tool, const char *path, const struct moment *moment, struct state **state);
/* Whether that says something of the path, not of the replicas. */
bool is_of_path(int code);
/* Says why there is no answer; of a path, if it is because of that. */
int fail_to_ask(const struct tool *tool, const char *path, int code);

#endif
