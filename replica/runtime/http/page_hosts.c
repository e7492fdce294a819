#include "replica/runtime/http/page_hosts.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/number.h"
#include "replica/runtime/http/html.h"
#include "replica/state/access/access.h"
#include "replica/state/access/credentials.h"
#include "replica/state/principal.h"

enum { NS_PER_SECOND = 1000000000 };

struct shown_host {
    uint64_t id; /* first, so that number_compare can search for it */
    uint64_t sessions, locks;
};

struct shown_hosts {
    struct shown_host list[PAGE_HOSTS];
    size_t count;
    uint64_t all;
};

static void find_hosts(const struct state *state, struct shown_hosts *hosts)
{
    for (const struct credential *each = state_next_credential(state, 0); each;
         each = state_next_credential(state, each->id)) {
        hosts->all += each->kind == CREDENTIAL_HOST;
        if (each->kind == CREDENTIAL_HOST && hosts->count < PAGE_HOSTS)
            hosts->list[hosts->count++].id = each->id;
    }
}

static void count_sessions(const struct state *state, struct shown_hosts *hosts)
{
    struct session_info session;
    for (uint64_t id = 0; state_next_session(state, &id, &session);) {
        struct shown_host *host =
            bsearch(&session.host_id, hosts->list, hosts->count, sizeof *hosts->list, number_compare);
        if (host) {
            host->sessions++;
            host->locks += session.locks;
        }
    }
}

static bool is_member(const struct message_status *status, uint32_t replica)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (status->members[i].id == replica)
            return true;
    return false;
}

static void print_cell(FILE *to, const char *column, const char *text)
{
    fprintf(to, "<td data-is=\"%s\"><bdi>", column);
    html_print(to, bytes_of_text(text), LIMIT_PRINCIPAL_BYTES);
    fputs("</bdi></td>", to);
}

static void print_host(const struct state *state, const struct message_status *status, const struct shown_host *shown,
                       int64_t now_ns, FILE *to)
{
    const struct credential *host = state_credential(state, shown->id);
    struct principal_info principal = {0};
    state_principal(state, host->principal, &principal);
    fputs("<tr>", to);
    print_cell(to, "Name", host->name);
    print_cell(to, "Role", is_member(status, host->replica) ? "member" : "client");
    print_cell(to, "Access", principal_may_all(state, host->principal) ? "full" : principal.name);
    print_cell(to, "Address", host->address);
    print_cell(to, "Version", host->release);
    fputs("<td data-is=\"Seen\">", to);
    if (shown->sessions == 0)
        html_print_time(to, host->seen_ns < now_ns ? ((uint64_t)now_ns - (uint64_t)host->seen_ns) / NS_PER_SECOND : 0);
    fprintf(to, "%s</td><td data-is=\"Locks\">%" PRIu64 "</td></tr>\n", shown->sessions > 0 ? "connected" : " ago",
            shown->locks);
}

void page_print_hosts(const struct state *state, const struct message_status *status, bool with_names, int64_t now_ns,
                      FILE *to)
{
    struct shown_hosts hosts = {0};
    find_hosts(state, &hosts);
    if (hosts.all == 0)
        return;
    fputs("<h2>Hosts</h2>\n", to);
    if (with_names) {
        count_sessions(state, &hosts);
        fputs("<table><thead><tr><th>Name</th><th>Role</th><th>Access</th><th>Address</th><th>Version</th><th>Seen</th>"
              "<th>Locks, held or awaited</th></tr></thead>\n",
              to);
        for (size_t i = 0; i < hosts.count; i++)
            print_host(state, status, &hosts.list[i], now_ns, to);
        fputs("</table>\n", to);
    }
    fputs("<p>Hosts with a key of their own: ", to);
    html_print_count(to, hosts.all);
    fprintf(to, ". <code>pactctl hosts</code> lists them all%s.</p>\n",
            with_names ? "" : ", and <code>--http-locks</code> shows them here");
}
