/* Checks the properties that zab_shell.h lists. The checks read the disks and the past, and not a core's quorums. */
#include <assert.h>

#include "replica/zab/internal.h"
#include "tests/support/zab_shell_internal.h"

/* --- a replica's own log --- */

void shell_check_append(struct shell *shell, const struct shell_node *node, uint64_t zxid)
{
    if (zxid <= logs_zxid(&shell->logs, node->disk.log))
        shell_wrong(shell, "Log: %u appends %s behind its log's end", node->id, shell_zxid_text(zxid));
    if (node->memory.is_full)
        shell_wrong(shell, "Log: %u counts %s, which its full disk drops", node->id, shell_zxid_text(zxid));
}

void shell_check_truncation(struct shell *shell, const struct shell_node *node, uint32_t log)
{
    if (!logs_begins_with(&shell->logs, log, node->memory.applied))
        shell_wrong(shell, "Log: %u cuts %s, which it has applied", node->id,
                    shell_log_text(shell, node->memory.applied));
}

void shell_check_snapshot(struct shell *shell, const struct shell_node *node, uint32_t log)
{
    const uint32_t committed = logs_common(&shell->logs, node->disk.log, shell->past.applied);
    if (!logs_begins_with(&shell->logs, log, committed))
        shell_wrong(shell, "Durability: %u replaces %s, which was applied, by a snapshot of %s", node->id,
                    shell_log_text(shell, committed), shell_log_text(shell, log));
}

/* --- what is applied --- */

/* A lost disk may have acknowledged the entry before its loss. */
static bool has_on_disk(const struct shell *shell, const struct shell_disk *disk, uint32_t entry)
{
    return (disk->epochs.voter && logs_begins_with(&shell->logs, disk->durable, entry)) ||
           logs_begins_with(&shell->logs, disk->lost, entry);
}

static bool majority_has(const struct shell *shell, unsigned voters, uint32_t entry)
{
    int count = 0;
    FOR_IDS (shell, id)
        count += (voters & ID_BIT(id)) && has_on_disk(shell, &shell->nodes[id].disk, entry);
    return 2 * count > __builtin_popcount(voters);
}

/* An entry that changes the voters needs a majority of both lists. */
static void check_first_apply(struct shell *shell, const struct shell_node *node, uint32_t entry)
{
    const uint8_t voters = shell->logs.at[entry].content.members.voters;
    const uint8_t before = shell->logs.at[shell->logs.at[entry].parent].content.members.voters;
    shell->counts[COUNT_COMMITS]++;
    shell->counts[COUNT_EARLY] += zab_role(node->zab) == ZAB_FOLLOWING;
    shell->counts[COUNT_CHANGES] += voters != before;
    if (!majority_has(shell, voters, entry) || !majority_has(shell, before, entry))
        shell_wrong(shell, "Majority: %u applies %s, which no majority has on disk", node->id,
                    shell_log_text(shell, entry));
}

static bool is_backup(const struct shell *shell, uint32_t log)
{
    FOR_IDS (shell, id)
        if (shell->nodes[id].disk.restored == logs_zxid(&shell->logs, log))
            return true;
    return false;
}

void shell_check_apply(struct shell *shell, const struct shell_node *node, uint32_t log)
{
    const struct logs *logs = &shell->logs;
    const uint32_t common = logs_common(logs, log, shell->past.applied);
    if (!logs_begins_with(logs, node->disk.durable, log)) {
        shell->counts[COUNT_STALLED]++;
        if (!node->stalls)
            shell_wrong(shell, "Majority: %u applies %s before its own sync", node->id, shell_log_text(shell, log));
    }
    if (common == log)
        return;
    if (common != shell->past.applied) {
        const uint32_t length = logs_length(logs, common) + 1;
        shell_wrong(shell, "Agreement: %u applies %s in the place of %s", node->id,
                    shell_log_text(shell, logs_first(logs, log, length)),
                    shell_log_text(shell, logs_first(logs, shell->past.applied, length)));
        return;
    }
    if (is_backup(shell, log) && zab_role(node->zab) != ZAB_LEADING)
        return; /* A backup is committed only when a leader begins with it. */
    for (uint32_t entry = log; entry != common; entry = logs->at[entry].parent)
        check_first_apply(shell, node, entry);
    shell->past.applied = log;
}

void shell_check_list(struct shell *shell, const struct shell_node *node)
{
    const uint64_t zxid = node->zab->now_zxid;
    if (logs_zxid(&shell->logs, logs_up_to(&shell->logs, shell->past.applied, zxid)) != zxid)
        shell_wrong(shell, "List: %u takes the list of %s for committed", node->id, shell_zxid_text(zxid));
}

/* --- leaders --- */

static void check_only_leader(struct shell *shell, const struct shell_node *node, uint32_t epoch)
{
    struct shell_past *past = &shell->past;
    assert(epoch < SHELL_EPOCHS);
    shell->counts[COUNT_LEADERS]++;
    while (past->newest_epoch < epoch)
        past->leaders[++past->newest_epoch] = 0;
    if (past->leaders[epoch] != 0)
        shell_wrong(shell, "Leadership: %u leads epoch %u, which %u has led", node->id, epoch, past->leaders[epoch]);
    past->leaders[epoch] = (uint8_t)node->id;
    if (is_backup(shell, node->memory.applied))
        shell_check_apply(shell, node, node->memory.applied);
}

/* A leader that was replaced before it heard the end of its own election may lack the entries of later epochs. */
void shell_check_role(struct shell *shell, const struct shell_node *node, const struct zab_action *action)
{
    if (action->role == ZAB_LOOKING)
        return;
    const uint32_t earlier = logs_up_to(&shell->logs, shell->past.applied, ZXID(action->epoch, 0));
    if (action->role == ZAB_LEADING)
        check_only_leader(shell, node, action->epoch);
    if (action->role == ZAB_LEADING && !logs_begins_with(&shell->logs, node->disk.log, earlier))
        shell_wrong(shell, "Durability: %u leads epoch %u without %s, which was applied", node->id, action->epoch,
                    shell_log_text(shell, earlier));
    const uint32_t due = action->role == ZAB_LEADING ? node->disk.log : earlier;
    if (!logs_begins_with(&shell->logs, node->memory.applied, due))
        shell_wrong(shell, "Synchronised: %u serves in epoch %u before it has applied %s", node->id, action->epoch,
                    shell_log_text(shell, due));
}

/* --- questions --- */

void shell_check_lease(struct shell *shell, const struct shell_node *node, const struct shell_query *query)
{
    if (query->state != QUERY_AWAITS_PONGS)
        shell_wrong(shell, "Lease: %u answers a barrier that nobody has asked for", node->id);
    if (query->newest_epoch > node->disk.epochs.current)
        shell_wrong(shell, "Lease: %u confirms in epoch %u a question from after the start of epoch %u", node->id,
                    node->disk.epochs.current, query->newest_epoch);
}

void shell_check_sync(struct shell *shell, const struct shell_node *node, const struct shell_query *query)
{
    const struct logs *logs = &shell->logs;
    if (query->answer < logs_zxid(logs, query->applied))
        shell_wrong(shell, "Sync: %u answers with %s, although %s was applied", node->id,
                    shell_zxid_text(query->answer), shell_log_text(shell, query->applied));
    if (logs_zxid(logs, logs_up_to(logs, shell->past.applied, query->answer)) != query->answer)
        shell_wrong(shell, "Sync: %u answers with %s, which is not committed", node->id,
                    shell_zxid_text(query->answer));
}
