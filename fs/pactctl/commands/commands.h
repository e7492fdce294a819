/* commands.h - the commands of this folder. tool/command.h describes their functions. */
#ifndef PACT_COMMANDS_COMMANDS_H
#define PACT_COMMANDS_COMMANDS_H

#include "fs/pactctl/tool/pactctl.h"

extern const struct option_row log_options[], keygen_options[], health_options[], ls_options[], mkdir_options[],
    create_command_options[], watch_options[], lock_options[], elect_options[], hold_options[], grant_options[],
    rekey_options[], quota_options[];
extern const struct command member_verbs[];

int command_log(struct tool *tool, char **words);
int command_keygen(struct tool *tool, char **words);
int command_status(struct tool *tool, char **words);
int command_health(struct tool *tool, char **words);
int command_ls(struct tool *tool, char **words);
int command_stat(struct tool *tool, char **words);
int command_get(struct tool *tool, char **words);
int command_set(struct tool *tool, char **words);
int command_edit(struct tool *tool, char **words);
int command_mkdir(struct tool *tool, char **words);
int command_create(struct tool *tool, char **words);
int command_rm(struct tool *tool, char **words);
int command_txn(struct tool *tool, char **words);
int command_watch(struct tool *tool, char **words);
int command_sync(struct tool *tool, char **words);
int command_sessions(struct tool *tool, char **words);
int command_locks(struct tool *tool, char **words);
int command_lock(struct tool *tool, char **words);
int command_elect(struct tool *tool, char **words);
int command_hold(struct tool *tool, char **words);
int command_digest(struct tool *tool, char **words);
int command_grant(struct tool *tool, char **words);
int command_revoke(struct tool *tool, char **words);
int command_rekey(struct tool *tool, char **words);
int command_whoami(struct tool *tool, char **words);
int command_principals(struct tool *tool, char **words);
int command_invitations(struct tool *tool, char **words);
int command_limits(struct tool *tool, char **words);
int command_quota(struct tool *tool, char **words);
int sessions_end(struct tool *tool, const char *id_text);
int member_set(struct tool *tool, char **words);

/* --- what these commands share --- */

const char *kind_name(enum node_kind kind);
/* Reads at most `most` bytes into a buffer that the caller frees. Returns NULL if memory runs out. Check ferror. */
char *read_input(FILE *file, size_t most, size_t *len);
/* With --json, prints the path and the zxid of a change. Otherwise prints nothing. */
void print_done(const struct tool *tool, const char *path, uint64_t zxid);

#endif
