/* Calls the checks of contract.h at their moments. */
#include "tests/sim/contract.h"

#include <stdarg.h>
#include <stdio.h>

#include "replica/runtime/zookeeper/zk_internal.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"
#include "tests/sim/zab_facts.h"

WRAP(peers_send);
WRAP(session_table_load);

void require(const struct server *server, bool condition, const char *invariant, const char *format, ...)
{
    char text[sizeof server->cluster->outcome->text];
    if (condition || server->dead || !CONTRACT_IS_ENFORCED)
        return;
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    violated(server->cluster, invariant, "replica %u %s", server->id, text);
}

uint64_t tag_of(const uint8_t *identity)
{
    uint64_t tag = 0;
    for (size_t i = 0; i < sizeof tag; i++)
        tag |= (uint64_t)identity[i] << 8 * (sizeof tag - 1 - i);
    return tag;
}

void contract_begin(struct server *server)
{
    disk_check_start(server);
    questions_begin(server);
}

void contract_end(struct server *server)
{
    questions_free(server);
    server->contract = (struct contract){0};
}

static bool is_running(const struct server *server)
{
    return !server->dead && server->replica->failure == ERR_OK;
}

void contract_turn(struct server *server)
{
    if (!is_running(server) || !disk_check_mirror(server, NULL))
        return;
    disk_check_snapshots(server);
    voters_check(server);
    leases_check_table(server);
    leases_check_deadlines(server);
}

void contract_step(struct server *server, const struct zab_event *event, struct zab_update *update,
                   __typeof__(zab_step) *step)
{
    struct zab *zab = server->replica->ensemble.zab;
    const uint64_t ping = zab_facts(zab).ping;
    const size_t first = update->count;
    require(server, server->replica->failure == ERR_OK, "Mirror", "lets Zab go on after a failure");
    require(server, first == 0, "Mirror", "lets Zab go on before the last actions are carried out");
    if (is_running(server)) {
        disk_check_event(server, event);
        if (disk_check_mirror(server, event))
            voters_check(server);
    }
    voters_note_event(server, event);
    questions_note_pongs(server, event);
    step(zab, event, update);
    server->contract.pings += zab_facts(zab).ping - ping;
    questions_note_pongs(server, NULL);
    for (size_t i = first; i < update->count; i++)
        disk_note_action(server, &update->list[i]);
}

void contract_appended(struct server *server, const struct item *item)
{
    if (item->sets_members)
        voters_note_list(server, item);
    if (zab_role(server->replica->ensemble.zab) != ZAB_LEADING)
        return;
    voters_check_proposal(server, item);
    leases_check_proposal(server, item);
}

void contract_applied(struct server *server, const struct entry *entry)
{
    if (entry->request.kind == OP_SET_MEMBER || entry->request.kind == OP_SET_MEMBERS)
        voters_note_name(server);
}

void __wrap_peers_send(struct replica *replica, uint32_t id, const struct peer_message *message)
{
    struct server *server = server_running();
    if (message->kind == PEER_ZAB)
        disk_check_message(server, &message->zab);
    else
        questions_check_message(server, id, message);
    __real_peers_send(replica, id, message);
}

/* view.h and test_runtime.c judge the mounts that read without a leader. */
static bool has_mounts(const struct replica *replica)
{
    const struct attachment *lists[] = {replica->mounts.attachments, replica->mounts.idle};
    for (size_t i = 0; i < sizeof lists / sizeof(void *); i++)
        for (const struct attachment *each = lists[i]; each; each = each->next)
            if (each->state == ATTACHED && !each->reads)
                return true;
    return false;
}

/* The runtime calls this whenever it has replaced its tree. A client that stayed would miss changes, or see them
 * undone. */
void __wrap_session_table_load(struct session_table *table, const struct state *state)
{
    const struct server *server = server_running();
    const struct replica *replica = server->replica;
    require(server, !replica || (!has_mounts(replica) && !replica->zookeeper.server->by_session), "Mirror",
            "replaces the tree of its mounts or clients");
    __real_session_table_load(table, state);
}
