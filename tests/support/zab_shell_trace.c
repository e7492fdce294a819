/* Writes the trace of a shell, and notes the first violation. */
#include <stdarg.h>

#include "tests/support/error_name.h"
#include "tests/support/zab_shell_internal.h"

void shell_wrong(struct shell *shell, const char *format, ...)
{
    va_list list;
    if (shell->wrong[0] != '\0')
        return; /* The later violations follow from the first. */
    va_start(list, format);
    vsnprintf(shell->wrong, sizeof shell->wrong, format, list);
    va_end(list);
    if (shell->trace != NULL)
        fprintf(shell->trace, "  WRONG: %s\n", shell->wrong);
}

void shell_note(struct shell *shell, uint32_t id, const char *format, ...)
{
    va_list list;
    if (shell->trace == NULL)
        return;
    fprintf(shell->trace, "  %u ", id);
    va_start(list, format);
    vfprintf(shell->trace, format, list);
    va_end(list);
    fprintf(shell->trace, "\n");
}

const char *shell_zxid_text(uint64_t zxid)
{
    static char texts[4][32];
    static unsigned at;
    char *text = texts[at++ % 4];
    snprintf(text, sizeof texts[0], "%u.%u", (unsigned)(zxid >> 32), (unsigned)zxid);
    return text;
}

const char *shell_log_text(const struct shell *shell, uint32_t log)
{
    return shell_zxid_text(logs_zxid(&shell->logs, log));
}

const char *shell_count_name(enum shell_count count)
{
    static const char *const names[COUNTS] = {
        [COUNT_LEADERS] = "leaders",
        [COUNT_COMMITS] = "commits",
        [COUNT_EARLY] = "early commits",
        [COUNT_STALLED] = "commits in a stall",
        [COUNT_CHANGES] = "changes of voters",
        [COUNT_TRUNCATIONS] = "truncations",
        [COUNT_SNAPSHOTS] = "snapshots",
        [COUNT_CRASHES] = "crashes",
        [COUNT_WITHDRAWALS] = "full disks",
        [COUNT_NAMED] = "named disks",
        [COUNT_SYNCS] = "syncs",
    };
    return names[count];
}

static const char *kind_name(enum zab_message_kind kind)
{
    static const char *const names[] = {"?",    "VOTE",       "FOLLOWER_INFO",  "NEW_EPOCH",  "ACK_EPOCH",
                                        "SYNC", "NEW_LEADER", "ACK_NEW_LEADER", "UP_TO_DATE", "ENTRIES",
                                        "ACK",  "COMMIT",     "PING",           "PONG"};
    return names[kind < sizeof names / sizeof *names ? kind : 0];
}

static const char *role_name(enum zab_role role)
{
    return role == ZAB_LOOKING ? "looking" : role == ZAB_FOLLOWING ? "following" : "leading";
}

static void note_message(struct shell *shell, uint32_t from, uint32_t to, const struct zab_message *message)
{
    static const char *const syncs[] = {"?", "DIFF", "TRUNC", "SNAP"};
    const char *voter = message->voter ? "" : " (no voter)";
    if (message->kind == ZAB_PING || message->kind == ZAB_PONG)
        return;
    if (message->kind == ZAB_VOTE)
        shell_note(shell, from, "> %u VOTE round %u, %s%s, for %u (%u, %s)%s", to, (unsigned)message->round,
                   role_name(message->role), message->fresh ? ", fresh" : "", message->vote.leader, message->vote.epoch,
                   shell_zxid_text(message->vote.zxid), voter);
    else if (message->kind == ZAB_SYNC)
        shell_note(shell, from, "> %u SYNC %s %s", to, syncs[message->sync], shell_zxid_text(message->zxid));
    else
        shell_note(shell, from, "> %u %s epoch %u, %s%s%s", to, kind_name(message->kind), message->epoch,
                   shell_zxid_text(message->zxid), message->fresh ? ", fresh" : "", voter);
}

static void note_role(struct shell *shell, const struct shell_node *node, const struct zab_action *action)
{
    if (action->role == ZAB_LOOKING)
        shell_note(shell, node->id, "is looking");
    else if (action->role == ZAB_LEADING)
        shell_note(shell, node->id, "leads epoch %u", action->epoch);
    else
        shell_note(shell, node->id, "follows %u in epoch %u", action->leader, action->epoch);
}

void shell_note_action(struct shell *shell, const struct shell_node *node, const struct zab_action *action)
{
    if (shell->trace == NULL)
        return;
    if (action->kind == ZAB_SEND && shell->traces_messages)
        note_message(shell, node->id, action->peer, &action->message);
    else if (action->kind == ZAB_ROLE)
        note_role(shell, node, action);
    else if (action->kind == ZAB_SET_EPOCHS)
        shell_note(shell, node->id, "makes durable: accepted %u, current %u%s", action->epochs.accepted,
                   action->epochs.current, action->epochs.voter ? ", voter" : "");
    else if (action->kind == ZAB_TRUNCATE)
        shell_note(shell, node->id, "cuts its log to %s", shell_zxid_text(action->zxid));
    else if (action->kind == ZAB_FEED)
        shell_note(shell, node->id, "feeds %u %s %s", action->peer, action->snapshot ? "a snapshot, from" : "after",
                   shell_zxid_text(action->zxid));
    else if (action->kind == ZAB_DROP)
        shell_note(shell, node->id, "resets its link to %u: %s", action->peer, error_name(action->code));
    else if (action->kind == ZAB_COMMITTED)
        shell_note(shell, node->id, "commits up to %s", shell_zxid_text(action->zxid));
    else if (action->kind == ZAB_BARRIER_DONE)
        shell_note(shell, node->id, "answers the barrier: %s", shell_zxid_text(action->zxid));
    else if (action->kind == ZAB_FOLLOWER_NEW)
        shell_note(shell, node->id, "names %u", action->peer);
}

/* A bar stands before the first entry that is not applied. */
static void print_log(const struct shell *shell, const struct shell_node *node, FILE *to)
{
    const struct logs *logs = &shell->logs;
    for (uint32_t i = 0; i < logs_length(logs, node->disk.log); i++) {
        const struct logs_content *entry = &logs->at[logs_first(logs, node->disk.log, i + 1)].content;
        const char *bar = i == logs_length(logs, node->memory.applied) ? " |" : "";
        fprintf(to, "%s %s:%s", bar, shell_zxid_text(entry->zxid), entry->text);
    }
}

void shell_print(const struct shell *shell, FILE *to)
{
    static const char *const phases[] = {"election", "discovery", "synchronisation", "broadcast"};
    FOR_IDS (shell, id) {
        const struct shell_node *node = &shell->nodes[id];
        const struct zab_epochs *epochs = &node->disk.epochs;
        fprintf(to, "  %u ", id);
        if (node->zab == NULL)
            fprintf(to, "off");
        else
            fprintf(to, "%s (%s), leader %u", role_name(zab_role(node->zab)), phases[zab_phase(node->zab)],
                    zab_leader(node->zab));
        fprintf(to, "; accepted %u, current %u%s; log", epochs->accepted, epochs->current,
                epochs->voter ? "" : ", no voter");
        print_log(shell, node, to);
        fprintf(to, "\n");
    }
}
