#include "replica/runtime/http/page.h"

#include <inttypes.h>
#include <time.h>

#include "proto/health.h"
#include "replica/runtime/http/html.h"
#include "replica/runtime/http/metrics.h"
#include "replica/runtime/http/page_hosts.h"
#include "replica/runtime/http/page_locks.h"
#include "replica/runtime/http/usage.h"
#include "replica/runtime/leader/members.h"
#include "replica/runtime/leader/status.h"
#include "replica/state/base/membership.h"

enum { TEXT_BYTES = 512, NS_PER_SECOND = 1000000000 };

static void print_bytes(FILE *to, struct bytes text)
{
    html_print(to, text, TEXT_BYTES);
}

/* Returns whether the member is the leader or is synchronised with it. */
static bool is_in_step(const struct message_member *member)
{
    return bytes_are(member->role, "leader") || bytes_are(member->role, "follower") ||
           bytes_are(member->role, "observer") || bytes_are(member->role, "learner");
}

/* --- health --- */

/* Prints a sentence such as "Replica 3 is unreachable. " for each other member that is not in step. */
static void print_out_of_step(const struct message_status *status, FILE *to)
{
    for (size_t i = 0; i < status->member_count; i++) {
        const struct message_member *member = &status->members[i];
        if (is_in_step(member) || member->id == status->replica)
            continue;
        fprintf(to,
                bytes_are(member->role, "unknown") ? "The state of replica %" PRIu32 " is " : "Replica %" PRIu32 " is ",
                member->id);
        print_bytes(to, member->role);
        fputs(". ", to);
    }
}

static bool all_are_in_step(const struct message_status *status)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (!is_in_step(&status->members[i]))
            return false;
    return true;
}

struct verdict {
    const char *class, *sign; /* the CSS class, and the prefix of the page's title */
    const char *text;
};

static struct verdict verdict_of(const struct replica *replica, const struct message_status *status)
{
    if (replica->full)
        return (struct verdict){"bad", "! disk full \u2013 ", "This replica's disk is full."};
    if (replica->ensemble.install_failure.health != INSTALL_WELL)
        return (struct verdict){"bad", "! ", "This replica cannot store the leader's snapshot."};
    if (status->leader == 0)
        return (struct verdict){"bad", "! no leader \u2013 ", "There is no leader, so nothing can be written."};
    if (!all_are_in_step(status))
        return (struct verdict){"poor", "! ", "There is a leader, but not all members follow it."};
    return (struct verdict){"good", "", "All is well."};
}

static void print_quorum(const struct replica *replica, FILE *to)
{
    struct membership members;
    uint64_t zxid;
    members_now(replica, &members, &zxid);
    const size_t votes = membership_votes(&members);
    if (votes > 1)
        fprintf(to, "%zu of the %zu voting members must be running and reach each other. ", votes / 2 + 1, votes);
}

static void print_verdict(const struct replica *replica, const struct message_status *status,
                          const struct verdict *verdict, FILE *to)
{
    fprintf(to, "<p class=\"verdict %s\" role=\"status\"><strong>%s</strong> ", verdict->class, verdict->text);
    if (replica->full)
        fputs("The replica resumes automatically when there is space. ", to);
    if (status->leader != 0)
        fprintf(to, "Replica %" PRIu32 " is the %s. ", status->leader,
                status->member_count == 1 ? "only member" : "leader");
    else if (!replica->full)
        print_quorum(replica, to);
    print_out_of_step(status, to);
    print_bytes(to, status->notice);
    fputs("</p>\n", to);
}

/* --- members --- */

static void print_member(FILE *to, const struct message_member *member, uint32_t self)
{
    fprintf(to, "<tr%s><td data-is=\"Replica\">%" PRIu32 "%s</td><td data-is=\"Role\">",
            is_in_step(member) ? "" : " class=\"unwell\"", member->id,
            member->id == self ? " <small>this one</small>" : "");
    print_bytes(to, member->role);
    fputs(member->slow & MEMBER_SLOW_DISK ? " <small>slow disk</small>" : "", to);
    fputs(member->slow & MEMBER_SLOW_LINKS ? " <small>slow link</small>" : "", to);
    fputs(member->slow & MEMBER_UNLOADABLE ? " <small>snapshot does not load</small>" : "", to);
    fputs(id_set_is_empty(&member->cut_links) ? "" : " <small>cut link</small>", to);
    fputs("</td><td data-is=\"Address\">", to);
    print_bytes(to, member->address);
    fputs("</td><td data-is=\"Entries behind\">", to);
    if (member->lag >= 0)
        html_print_count(to, (uint64_t)member->lag);
    else
        fputs("not known", to);
    fputs("</td><td data-is=\"Last zxid\">", to);
    if (member->zxid != 0)
        fprintf(to, "0x%" PRIx64, member->zxid);
    else
        fputs(member->id == self ? "none" : "not known", to);
    fputs("</td></tr>\n", to);
}

static void print_members(const struct message_status *status, FILE *to)
{
    fputs("<h2>Members</h2>\n<table><thead><tr><th>Replica</th><th>Role</th><th>Address</th><th>Entries behind</th>"
          "<th>Last zxid</th></tr></thead>\n",
          to);
    for (size_t i = 0; i < status->member_count; i++)
        print_member(to, &status->members[i], status->replica);
    fputs("</table>\n", to);
}

/* --- metrics --- */

static struct page_sample sample(const struct replica *replica)
{
    return (struct page_sample){.at_ms = clock_ms(),
                                .applied = replica->applies.count,
                                .writes = replica->writes.count,
                                .writes_ns = replica->writes.sum_ns,
                                .syncs = replica->syncs.count,
                                .syncs_ns = replica->syncs.sum_ns};
}

static void begin_value(FILE *to, const char *name)
{
    fprintf(to, "<div><dt>%s</dt><dd>", name);
}

static void end_value(FILE *to)
{
    fputs("</dd></div>\n", to);
}

static void print_mean(FILE *to, const char *name, uint64_t ns, uint64_t count)
{
    if (count == 0)
        return;
    begin_value(to, name);
    fprintf(to, "%.2f ms", (double)ns / (double)count / 1e6);
    end_value(to);
}

static void print_number(FILE *to, const char *name, uint64_t number)
{
    begin_value(to, name);
    html_print_count(to, number);
    end_value(to);
}

static void print_size(FILE *to, const char *name, uint64_t bytes)
{
    begin_value(to, name);
    html_print_bytes(to, bytes);
    end_value(to);
}

/* Prints the rates. On the first request they cover the replica's whole uptime. */
static void print_rates(struct page *page, const struct replica *replica, FILE *to)
{
    const struct page_sample now = sample(replica);
    if (now.at_ms - page->last.at_ms >= PAGE_PACE_MS) {
        page->before = page->last;
        page->last = now;
    }
    const struct page_sample *before = &page->before;
    const uint64_t since_ms = before->at_ms == 0 ? replica->started_ms : before->at_ms;
    const double seconds = (double)(now.at_ms - since_ms + 1) / 1000;
    fputs("<h2>Load <small>over the last ", to);
    html_print_time(to, (uint64_t)seconds);
    fputs("</small></h2>\n<dl>\n", to);
    begin_value(to, "Changes applied");
    fprintf(to, "%.1f per second", (double)(now.applied - before->applied) / seconds);
    end_value(to);
    print_mean(to, "Time for a write", now.writes_ns - before->writes_ns, now.writes - before->writes);
    print_mean(to, "Time to sync the log", now.syncs_ns - before->syncs_ns, now.syncs - before->syncs);
    fputs("</dl>\n", to);
}

/* Prints a value such as "1.0 GiB of 8.0 GiB", unless the total is unknown. */
static void print_share(FILE *to, const char *name, uint64_t bytes, uint64_t total_bytes)
{
    if (total_bytes == 0)
        return;
    begin_value(to, name);
    html_print_bytes(to, bytes);
    fputs(" <small>of ", to);
    html_print_bytes(to, total_bytes);
    fputs("</small>", to);
    end_value(to);
}

static void print_sizes(const struct replica *replica, const struct message_status *status, FILE *to)
{
    const struct usage usage = usage_of(replica);
    fputs("<h2>Size</h2>\n<dl>\n", to);
    print_number(to, "Clients of this replica", status->mounts);
    print_number(to, "Sessions of the ensemble", status->sessions);
    print_number(to, "Znodes", status->nodes);
    print_size(to, "Data in znodes", status->data_bytes);
    print_share(to, "Size of the tree", status->tree_bytes, status->tree_limit_bytes);
    if (usage.memory_used_bytes != 0)
        print_share(to, "Memory in use", usage.memory_used_bytes, usage.memory_limit_bytes);
    print_size(to, "Log on disk", status->log_bytes);
    print_share(to, "Free disk", usage.disk_free_bytes, usage.disk_size_bytes);
    begin_value(to, "Running for");
    html_print_time(to, status->uptime_ms / 1000);
    end_value(to);
    fputs("</dl>\n", to);
}

/* --- the page --- */

static void print_header(const struct replica *replica, FILE *to)
{
    char cluster[CLUSTER_TEXT_BYTES];
    fputs("<header><span><strong>pactfs</strong> " PACT_VERSION "</span>", to);
    if (*metrics_cluster_text(replica, cluster))
        fprintf(to, "<span>cluster <code>%s</code></span></header>\n", cluster);
    else
        fputs("<span>no cluster yet</span></header>\n", to);
}

static void print_end(FILE *to, int64_t now_ns)
{
    const time_t now = (time_t)(now_ns / NS_PER_SECOND);
    char text[64];
    struct tm parts;
    strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&now, &parts));
    fprintf(to, "<footer>As of %s. <a href=\"metrics\">All metrics</a>, for Prometheus.</footer>\n", text);
}

void page_print(struct page *page, const struct replica *replica, FILE *to)
{
    struct message_member members[MEMBERS_MAX];
    struct message message;
    const int64_t now_ns = clock_wall_ns();
    status_fill(replica, members, &message);
    const struct message_status *status = &message.status;
    const struct verdict verdict = verdict_of(replica, status);
    fprintf(to,
            "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">"
            "<meta name=\"viewport\" content=\"width=device-width\"><title>%sreplica %" PRIu32
            " \u2013 pactfs</title>\n"
            "<noscript><meta http-equiv=\"refresh\" content=\"5\"></noscript>\n"
            "<style>%s</style><script src=\"page.js\" defer></script></head>\n"
            "<body><p id=\"silent\" class=\"verdict bad\" role=\"alert\" hidden></p><main>\n",
            verdict.sign, replica->id, page_style);
    print_header(replica, to);
    print_verdict(replica, status, &verdict, to);
    fprintf(to, "<h1>Replica %" PRIu32 "</h1>\n", replica->id);
    print_members(status, to);
    if (!replica->serving && !status_was_up_to_date(replica))
        fputs("<p>This replica has not received the ensemble's tree yet, so it serves no clients.</p>\n", to);
    else if (page->locks)
        page_print_locks(replica->state, now_ns, to);
    page_print_hosts(replica->state, status, page->locks, now_ns, to);
    print_rates(page, replica, to);
    print_sizes(replica, status, to);
    print_end(to, now_ns);
    fputs("</main></body></html>\n", to);
}
