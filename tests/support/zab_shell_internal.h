/* zab_shell_internal.h - what the parts of zab_shell.h share. */
#ifndef PACT_TEST_ZAB_SHELL_INTERNAL_H
#define PACT_TEST_ZAB_SHELL_INTERNAL_H

#include "replica/zab/history.h"
#include "tests/support/zab_shell.h"

/* --- zab_shell.c --- */

void shell_append(struct shell *shell, struct shell_node *node, struct logs_content content);

/* --- zab_shell_leader.c --- */

void shell_begin_feed(struct shell *shell, struct shell_node *node, const struct zab_action *action);
/* `asker` is this replica or a follower, and `applied` is what was applied anywhere at the question. */
void shell_query(struct shell *shell, struct shell_node *node, uint32_t asker, uint32_t applied);
void shell_barrier_done(struct shell *shell, struct shell_node *node, const struct zab_action *action);
void shell_answer_queries(struct shell *shell, struct shell_node *node);

/* --- zab_shell_check.c. Each check runs before the shell makes the change --- */

void shell_check_append(struct shell *shell, const struct shell_node *node, uint64_t zxid);
void shell_check_truncation(struct shell *shell, const struct shell_node *node, uint32_t log);
void shell_check_snapshot(struct shell *shell, const struct shell_node *node, uint32_t log);
void shell_check_apply(struct shell *shell, const struct shell_node *node, uint32_t log);
void shell_check_role(struct shell *shell, const struct shell_node *node, const struct zab_action *action);
void shell_check_list(struct shell *shell, const struct shell_node *node);
void shell_check_lease(struct shell *shell, const struct shell_node *node, const struct shell_query *query);
void shell_check_sync(struct shell *shell, const struct shell_node *node, const struct shell_query *query);

/* --- zab_shell_trace.c --- */

/* Both return "epoch.counter" in static memory. The last four results stay valid. */
const char *shell_zxid_text(uint64_t zxid);
const char *shell_log_text(const struct shell *shell, uint32_t log);
void shell_note_action(struct shell *shell, const struct shell_node *node, const struct zab_action *action);

#endif
