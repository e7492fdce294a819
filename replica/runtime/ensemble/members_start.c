/* Collects the facts for the rule of members_rule.h and takes its steps. A step that needs the peers' answers is taken
 * at a later tick. Until then the replica runs by what its disk knows. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/ensemble/members_last_copy.h"
#include "replica/runtime/ensemble/members_switch.h"
#include "replica/runtime/ensemble/roster_internal.h"
#include "replica/runtime/ensemble/start.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/state/apply/apply.h"
#include "replica/state/base/hash.h"
#include "replica/state/zk_origin.h"

void members_new(struct replica *replica, const struct replica_options *options)
{
    struct roster *roster = mem_new(sizeof *roster);
    members_parse(bytes_of_text(replica->given_members), &roster->given);
    roster->ids.id = (uint8_t)options->id;
    for (size_t i = 0; i < options->member_count && i < LIMIT_REPLICAS; i++)
        roster->ids.members[i] = (uint8_t)options->members[i].id;
    roster->recover_stays = options->recover_stays;
    roster->recover_requests = (uint8_t)(options->recover ? options->recover_repeats + 1 : 0);
    if (options->replaces) {
        roster->staged_backup = mem_text(options->restore);
        memcpy(roster->replaced, options->replaces, CLUSTER_ID_BYTES);
    }
    replica->ensemble.roster = roster;
}

void members_free(struct replica *replica)
{
    restore_free(&replica->ensemble.roster->restore);
    free(replica->ensemble.roster->staged_backup);
    free(replica->ensemble.roster);
    free(replica->ensemble.last_copy);
}

/* --- the facts --- */

static enum rule_disk disk_fact(const struct replica *replica)
{
    const uint8_t owner = store_member_ids(replica->store).id;
    uint64_t zxid;
    if (store_start_notes(replica->store).superseded)
        return IS_SUPERSEDED;
    if (owner != 0 && owner != replica->id)
        return IS_FOREIGN;
    if (state_membership(replica->state, &zxid).len > 0)
        return HAS_LIST;
    if (switch_is_pending(replica))
        return HAS_NOTHING;
    const bool has_entries = store_last_zxid(replica->store) != restored_zxid(replica->state);
    return has_entries || store_epochs(replica->store).voter ? HAS_FOUNDERS : HAS_NOTHING;
}

/* A replica without a vote has promised nothing to the founding members on its disk, so it accepts any list. A change
 * of members needs a majority of those members, so a replica can have missed one only if there were at least three. */
static enum rule_list founders_fact(const struct replica *replica)
{
    const struct member_ids kept = store_member_ids(replica->store), *given = &replica->ensemble.roster->ids;
    if (kept.id == 0 || !store_epochs(replica->store).voter ||
        memcmp(kept.members, given->members, sizeof kept.members) == 0)
        return LIST_SAME;
    if (kept.members[0] == kept.id && kept.members[1] == 0)
        return LIST_ALONE;
    return kept.members[2] != 0 && given->members[1] != 0 ? LIST_LATER : LIST_OTHER;
}

static enum rule_list list_fact(const struct replica *replica)
{
    if (disk_fact(replica) != HAS_LIST)
        return founders_fact(replica);
    const bool asks = replica->ensemble.roster->options & ASKS_ADOPT; /* The list is not parsed at every tick. */
    return asks && adopt_is_copy(replica) && adopt_keeps_majority(replica) ? LIST_COPY : LIST_SAME;
}

static enum rule_step next_step(struct replica *replica)
{
    const enum rule_disk disk = disk_fact(replica);
    struct roster *roster = replica->ensemble.roster;
    roster->peers = answers_sum(replica, disk);
    return members_rule((struct rule_facts){disk, list_fact(replica), roster->options, roster->peers});
}

bool members_may_found(const struct replica *replica)
{
    return replica->ensemble.roster->founds;
}

bool members_overridden(const struct replica *replica)
{
    return replica->ensemble.roster->overrides;
}

bool members_await_list(const struct replica *replica)
{
    return replica->ensemble.roster->step == STEP_AWAIT;
}

/* --- options that act once --- */

/* An earlier release kept no notes, and ignored --adopt once the ids matched those on the disk. The option may
 * therefore still be on the command line of a single replica. It must not cut that replica off from members that were
 * added since. */
static bool was_adopted_unnoted(const struct replica *replica, struct start_notes notes)
{
    const struct member_ids kept = store_member_ids(replica->store), *given = &replica->ensemble.roster->ids;
    return !notes.kept && given->members[1] == 0 && memcmp(&kept, given, sizeof kept) == 0;
}

/* Finds the options that have yet to act. A start without an option lets that option act again. */
static int take_options(struct replica *replica, const struct replica_options *options)
{
    struct roster *roster = replica->ensemble.roster;
    struct start_notes notes = store_start_notes(replica->store);
    if (!options->adopt || notes.adopted != members_adoption_of(replica))
        notes.adopted = 0;
    if (options->adopt && was_adopted_unnoted(replica, notes))
        notes.adopted = members_adoption_of(replica);
    if (notes.recovered > roster->recover_requests)
        notes.recovered = roster->recover_requests;
    if (options->adopt && notes.adopted != members_adoption_of(replica))
        roster->options |= ASKS_ADOPT;
    else if (options->adopt)
        report(REPORT_INFO,
               "--adopt is ignored: it has already taken effect. To use it again, first start once without it");
    if (notes.recovered < roster->recover_requests)
        roster->options |= ASKS_RECOVER;
    else if (options->recover)
        report(REPORT_WARN, "--recover is ignored: it acts once. To recover again, first start once without it");
    return members_keep_notes(replica, notes);
}

static bool votes_alone(const struct replica *replica)
{
    struct zab_list list;
    members_voters(replica, &list);
    return list.count == 1 && zab_listed(replica->ensemble.zab) && zab_list_settled(replica->ensemble.zab) &&
           store_epochs(replica->store).voter;
}

/* The disk may have the replica's address although the others have recorded a later move, so the replica asks until it
 * has caught up. It saves the members only then. A missing saved list thus keeps the request alive across a restart,
 * and `pactctl host move` deletes that list to repeat a request. */
static bool asks_for_address(const struct replica *replica, const struct replica_options *options)
{
    const unsigned pending = replica->ensemble.roster->options;
    if (!options->adopt || (pending & ASKS_RECOVER) || disk_fact(replica) != HAS_LIST)
        return false;
    return (pending & ASKS_ADOPT) || (replica->ensemble.saved && !replica->has_saved_members);
}

/* An option that has nothing to do now must not act at a later start, which nobody may be watching. */
static int spend_idle_options(struct replica *replica, const struct replica_options *options)
{
    struct roster *roster = replica->ensemble.roster;
    const enum rule_disk disk = disk_fact(replica);
    const enum adoption otherwise = asks_for_address(replica, options) ? ADOPTS_ADDRESS : ADOPTS_NOTHING;
    unsigned idle = 0;
    if ((roster->options & ASKS_RECOVER) && (disk == HAS_NOTHING || votes_alone(replica))) {
        report(REPORT_WARN, "--recover is ignored: %s",
               disk == HAS_NOTHING ? "the data directory is empty" : "this replica is the only one that votes");
        idle |= ASKS_RECOVER;
    }
    /* A file that pactctl has written keeps the members of that day, so only its own entry says what is wanted. */
    roster->adoption = replica->ensemble.saved || disk != HAS_LIST ? ADOPTS_ADDRESS : ADOPTS_LIST;
    if (disk == HAS_NOTHING || adopt_is_logged(replica) || (roster->options & ASKS_RECOVER))
        idle |= roster->options & ASKS_ADOPT;
    const int code = members_spend(replica, idle);
    if (!(roster->options & ASKS_ADOPT))
        roster->adoption = otherwise;
    return code;
}

/* --- the steps at the start --- */

enum { IDS_TEXT_BYTES = 64 };

static void say_ids(char text[IDS_TEXT_BYTES], struct member_ids ids)
{
    size_t len = (size_t)snprintf(text, IDS_TEXT_BYTES, "replica %u of", ids.id);
    for (size_t i = 0; i < LIMIT_REPLICAS && ids.members[i] != 0; i++)
        len += (size_t)snprintf(text + len, IDS_TEXT_BYTES - len, "%s %u", i ? "," : "", ids.members[i]);
}

static const char *advise_on_disk(const struct replica *replica)
{
    const struct member_ids kept = store_member_ids(replica->store), given = replica->ensemble.roster->ids;
    if (memcmp(given.members, kept.members, sizeof kept.members) == 0)
        return "were the data directories exchanged? Each replica needs its own back";
    if (kept.id != given.id || founders_fact(replica) == LIST_ALONE)
        return "it may lack what the others acknowledged (--adopt takes it as it is)";
    return "it may lack what the others acknowledged. Put all members into --ensemble; only --recover goes on without "
           "them";
}

static int refuse_disk(const struct replica *replica, char *text, size_t text_len)
{
    const struct member_ids kept = store_member_ids(replica->store), given = replica->ensemble.roster->ids;
    char here[IDS_TEXT_BYTES], there[IDS_TEXT_BYTES];
    if (disk_fact(replica) == IS_SUPERSEDED)
        return error_say(ERR_OTHER_CLUSTER, text, text_len,
                         "another ensemble has taken the place of the one that wrote it: move the directory away, and "
                         "start with an empty one (--adopt takes it as it is)");
    say_ids(here, given);
    say_ids(there, kept);
    return error_say(ERR_INVALID, text, text_len, "it is the data of %s, and this is %s: %s", there, here,
                     advise_on_disk(replica));
}

/* The lost members may have used later epochs, so the ensemble skips them as a restored one does. */
static int take_over(struct replica *replica)
{
    struct start_notes notes = store_start_notes(replica->store);
    char here[IDS_TEXT_BYTES], there[IDS_TEXT_BYTES];
    const bool may_change_voters = founders_fact(replica) & (LIST_SAME | LIST_ALONE);
    struct member_ids ids = may_change_voters ? replica->ensemble.roster->ids : store_member_ids(replica->store);
    ids.id = (uint8_t)replica->id;
    say_ids(here, ids);
    say_ids(there, store_member_ids(replica->store));
    report(REPORT_WARN, "the data of %s is taken over by %s", there, here);
    notes.superseded = false;
    int code = cluster_is_named(replica->state) ? restore_skip_epochs(replica->store, replica->state) : ERR_OK;
    if (code == ERR_OK)
        code = members_keep_notes(replica, notes);
    if (code == ERR_OK)
        code = store_set_member_ids(replica->store, ids);
    return code;
}

/* Records the ids of the founding members on the disk. Ids that are already there are replaced only if the replica has
 * promised those members nothing. */
static int keep_founders(struct replica *replica)
{
    const struct member_ids kept = store_member_ids(replica->store);
    if (disk_fact(replica) == HAS_LIST && kept.id != 0)
        return ERR_OK;
    if (founders_fact(replica) != LIST_SAME || memcmp(&kept, &replica->ensemble.roster->ids, sizeof kept) == 0)
        return ERR_OK;
    return store_set_member_ids(replica->store, replica->ensemble.roster->ids);
}

/* The verdict changes if a member aborts the switch, and later returns with a newer state. */
static int found_from_zookeeper(struct replica *replica, char *text, size_t text_len)
{
    struct roster *roster = replica->ensemble.roster;
    const struct roll_verdict verdict = switch_call_roll(replica, text, text_len);
    if (roster->founds && verdict.zxid == roster->switch_zxid)
        return ERR_OK;
    start_release_state(replica);
    install_abort(replica);
    const int code = switch_accept(replica, verdict);
    if (code != ERR_OK)
        return error_say(code, text, text_len, "the switch from ZooKeeper cannot be recorded: %s", error_text(code));
    roster->founds = true;
    roster->switch_zxid = verdict.zxid;
    start_zab_again(replica);
    return ERR_OK;
}

static int found(struct replica *replica, char *text, size_t text_len)
{
    if (switch_is_pending(replica))
        return found_from_zookeeper(replica, text, text_len);
    const int code = restore_write(replica, &replica->ensemble.roster->restore, text, text_len);
    replica->ensemble.roster->founds = code == ERR_OK;
    return code == ERR_OK ? start_again(replica, text, text_len) : code;
}

int members_open(struct replica *replica, const struct replica_options *options, char *text, size_t text_len)
{
    struct roster *roster = replica->ensemble.roster;
    members_find_last_copy(replica);
    int code = take_options(replica, options);
    const bool takes_over = code == ERR_OK && next_step(replica) == STEP_TAKE_OVER;
    if (takes_over)
        code = take_over(replica);
    if (code == ERR_OK && next_step(replica) == STEP_REFUSE)
        return refuse_disk(replica, text, text_len);
    if (disk_fact(replica) == HAS_LIST && !replica->has_saved_members) /* A saved list shows an unchanged --ensemble. */
        roster->list_check = roster->options & ASKS_ADOPT ? CHECK_IDS : CHECK_ADDRESSES;
    const struct member_ids before = store_member_ids(replica->store);
    if (code == ERR_OK)
        code = keep_founders(replica);
    if (code == ERR_OK)
        code = spend_idle_options(replica, options);
    if (code != ERR_OK)
        return error_say(code, text, text_len, "%s", store_error(replica->store));
    const struct member_ids kept = store_member_ids(replica->store);
    if (takes_over || (before.id != 0 && memcmp(&before, &kept, sizeof kept) != 0))
        code = start_again(replica, text, text_len); /* Zab has the former ids and epochs. */
    if (code != ERR_OK)
        return code;
    if (options->restore)
        restore_read(replica, options->restore, &roster->restore);
    if (roster->options & ASKS_RECOVER)
        report(REPORT_INFO, "--recover: replica %u first waits for answers of the other members", replica->id);
    restore_keep_pace(replica->store);
    roster->was_pending = state_is_pending(replica->state);
    roster->step = next_step(replica);
    if (roster->step == STEP_AWAIT && !(roster->options & ASKS_RECOVER))
        report(REPORT_WARN,
               "the data is of other members than --ensemble has: replica %u waits for a member that knows "
               "of the change. If the majority is lost for good, see --recover",
               replica->id);
    return roster->step == STEP_FOUND ? found(replica, text, text_len) : ERR_OK;
}

/* --- the steps that follow the peers' answers --- */

/* Makes the peers see this replica's new greeting. */
static void reset_links(struct replica *replica)
{
    for (size_t i = 0; i < replica->ensemble.member_count; i++)
        ensemble_drop(replica, replica->ensemble.members[i], ERR_OK);
}

static int recover(struct replica *replica, char *text, size_t text_len)
{
    reset_links(replica);
    start_release_state(replica);
    int code = recover_alone(replica);
    if (code == ERR_OK)
        code = members_spend(replica, ASKS_RECOVER);
    if (code != ERR_OK)
        return error_say(code, text, text_len, "--recover failed: %s", store_error(replica->store));
    replica->ensemble.roster->received_zxid = 0;
    return start_again(replica, text, text_len);
}

/* Declines to recover. With --recover on the command line, the replica exits. With the option in the configuration
 * file, the replica continues as a member. */
static int decline(struct replica *replica, char *text, size_t text_len)
{
    const uint32_t ahead = answers_ahead(replica);
    if (answers_sum(replica, disk_fact(replica)) == PEERS_LEAD)
        snprintf(text, text_len, "--recover is refused: the ensemble has a leader (see pactctl member remove)");
    else
        snprintf(text, text_len,
                 "--recover is refused: replica %u would lose fewer writes. Recover that replica, or stop it", ahead);
    if (!replica->ensemble.roster->recover_stays)
        return ERR_EXISTS;
    report(REPORT_WARN, "%s", text);
    const int code = members_spend(replica, ASKS_RECOVER);
    return code == ERR_OK ? ERR_OK : error_say(code, text, text_len, "%s", store_error(replica->store));
}

static int retire(struct replica *replica, char *text, size_t text_len)
{
    struct start_notes notes = store_start_notes(replica->store);
    notes.superseded = true;
    if (members_keep_notes(replica, notes) != ERR_OK)
        report(REPORT_ERROR, "%s", store_error(replica->store));
    return error_say(ERR_OTHER_CLUSTER, text, text_len,
                     "the ensemble of replica %u has gone on without this data directory: move the directory away, "
                     "and start with an empty one",
                     replica->ensemble.roster->successor);
}

static int override(struct replica *replica, char *text, size_t text_len)
{
    report(REPORT_WARN, "--adopt: nobody leads, so the members are now %s", replica->given_members);
    replica->ensemble.roster->options &= ~(unsigned)ASKS_ADOPT;
    replica->ensemble.roster->overrides = true;
    reset_links(replica);
    return start_again(replica, text, text_len);
}

static int take_step(struct replica *replica, enum rule_step step, char *text, size_t text_len)
{
    struct roster *roster = replica->ensemble.roster;
    switch (step) {
    case STEP_FOUND:
        if (roster->founds && !switch_is_pending(replica))
            return ERR_OK;
        if (replica->has_saved_members && roster->restore.state)
            reset_links(replica); /* The other members wait for a greeting that shows the backup. */
        return found(replica, text, text_len);
    case STEP_JOIN:
        return roster->quiet_ticks * TICK_MS < RESTORE_WAIT_MS ? ERR_OK
                                                               : restore_check(&roster->restore, text, text_len);
    case STEP_REFUSE:
        return refuse_disk(replica, text, text_len);
    case STEP_RETIRE:
        return retire(replica, text, text_len);
    case STEP_PROPOSE:
        roster->options &= ~(unsigned)ASKS_ADOPT;
        return ERR_OK;
    case STEP_OVERRIDE:
        return override(replica, text, text_len);
    case STEP_RECOVER:
        return recover(replica, text, text_len);
    case STEP_DECLINE:
        return decline(replica, text, text_len);
    default:
        return ERR_OK;
    }
}

void members_decide(struct replica *replica)
{
    char text[512] = "";
    if (replica->failure != ERR_OK)
        return;
    replica->ensemble.roster->step = next_step(replica);
    if (replica->ensemble.roster->step != STEP_JOIN && replica->ensemble.roster->step != STEP_FOUND)
        restore_drop(&replica->ensemble.roster->restore);
    const int code = take_step(replica, replica->ensemble.roster->step, text, sizeof text);
    if (code != ERR_OK)
        replica_give_up(replica, code, text);
}

/* A replica with a pending state has refused the empty members, which may join once the ensemble has begun. */
static void greet_refused_again(struct replica *replica)
{
    const bool has_begun = replica->ensemble.roster->was_pending && !state_is_pending(replica->state);
    replica->ensemble.roster->was_pending = state_is_pending(replica->state);
    for (size_t i = 0; has_begun && i < replica->ensemble.member_count; i++)
        if (replica->ensemble.members[i]->up && !replica->ensemble.members[i]->greeted)
            ensemble_drop(replica, replica->ensemble.members[i], ERR_OK);
}

void members_tick(struct replica *replica, uint64_t now_ms)
{
    answers_tick(replica);
    greet_refused_again(replica);
    members_decide(replica);
    if (replica->failure != ERR_OK)
        return;
    if (replica->ensemble.roster->staged_backup && replica->serving && cluster_is_named(replica->state)) {
        restore_delete_file(replica, replica->ensemble.roster->staged_backup);
        replica->ensemble.roster->staged_backup = NULL;
    }
    adopt_tick(replica);
    members_check_last_copy(replica, now_ms);
    members_follow(replica, now_ms);
}
