#include "tests/sim/zk.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/runtime/core/pipeline.h"
#include "replica/runtime/leader/submit.h"
#include "replica/runtime/zookeeper/zk.h"
#include "tests/sim/server_internal.h"

enum { LINKS = 8, ASKED = 8, PATIENCE_US = 1500 * MS, TURN_SHIFT = 8 };

enum link_stage { LINK_ENDED, LINK_CREATING, LINK_TAKING, LINK_OPEN };

/* A request that a replica has numbered, but has not applied yet. */
struct pending {
    struct op *op;
    uint64_t number;
    size_t len;
    uint8_t bytes[256];
};

/* One connection, as its replica sees it. The replica may keep the connection long after the client has moved on. */
struct connection {
    uint64_t turn;   /* its number among the client's connections, from 1 */
    unsigned server; /* The connection belongs to this server, and ends with the server's `life`. */
    uint64_t life;
    enum link_stage stage;
    uint64_t session, number, begun_us;
    uint64_t arrives_us; /* when the client's last message arrives; messages stay in order */
    struct pending pending[ASKED];
    size_t count;
    bool arrived; /* Its replica knows of it. */
    bool begun;   /* Its replica has requested the session. */
    size_t sent;  /* how many of the pending requests its replica has submitted */
};

struct client {
    unsigned index;
    uint64_t session;               /* 0: none */
    uint64_t session_zxid;          /* A replica that has applied this entry knows of the session. */
    uint64_t turn;                  /* the number of its newest connection */
    unsigned tried;                 /* the server that it has tried last */
    struct connection links[LINKS]; /* at turn % LINKS */
    struct op *asked[ASKED];        /* the unanswered requests on its newest connection */
    size_t asked_count;
    uint64_t done_called_us; /* when the newest request that succeeded was made */
    uint64_t reigns;         /* the number of the connection that owns the session in the reference state */
};

struct zk_clients {
    struct cluster *cluster;
    struct client clients[ZK_CLIENTS];
};

/* What goes from a client to its replica. */
struct parcel {
    unsigned client;
    uint64_t turn;
    struct pending request; /* not yet numbered */
};

static struct connection *newest_link(struct client *client)
{
    return &client->links[client->turn % LINKS];
}

static bool link_lives(const struct cluster *cluster, const struct connection *link)
{
    return link->stage != LINK_ENDED && server_life(cluster->servers[link->server]) == link->life;
}

/* Returns the mark by which an entry identifies its connection. */
static uint64_t mark_of(const struct client *client, const struct connection *link)
{
    return link->turn << TURN_SHIFT | (client->index + 1);
}

/* --- answers --- */

static void give_up_asked(struct cluster *cluster, struct client *client)
{
    for (size_t i = 0; i < client->asked_count; i++)
        check_returned(cluster, client->asked[i], false, &(struct result){.code = ERR_OUTCOME_UNKNOWN});
    client->asked_count = 0;
}

static void end_link(struct cluster *cluster, struct client *client, struct connection *link)
{
    link->stage = LINK_ENDED;
    if (link == newest_link(client))
        give_up_asked(cluster, client);
}

static void answer(struct cluster *cluster, struct client *client, const struct op *op, const struct result *result)
{
    for (size_t i = 0; i < client->asked_count; i++) {
        struct op *asked = client->asked[i];
        if (asked != op)
            continue;
        client->asked[i] = client->asked[--client->asked_count];
        if (result->code == ERR_OK && asked->called_us > client->done_called_us)
            client->done_called_us = asked->called_us;
        check_returned(cluster, asked, true, result);
        return;
    }
}

/* --- the replica's side --- */

static void forward_pending(struct server *server, const struct connection *link, const struct pending *pending)
{
    const struct peer_forward message = {
        link->session, pending->number, pending->number, {pending->bytes, pending->len}, {0}};
    submit_request(server->replica, &message, NULL, 0);
}

/* The root has no ACL list until the first client comes. */
static void open_root(struct replica *replica)
{
    struct request request = {.kind = OP_SET_ACL};
    request.set_acl = (struct op_set_acl){
        .at = {.id = ROOT_ID}, .aversion = NO_VERSION_CHECK, .acl = {"\037world:anyone", sizeof "\037world:anyone"}};
    if (node_acl(state_node(replica->state, ROOT_ID)).len == 0)
        pipeline_propose_own(replica, &request);
}

/* The leader ignores a request to take a session that has ended. The port tells such a client by itself. */
static bool has_expired(const struct replica *replica, const struct client *client, const struct connection *link)
{
    struct session_info info;
    return link->stage == LINK_TAKING && link->session == client->session &&
           state_zxid(replica->state) >= client->session_zxid && !state_session(replica->state, link->session, &info);
}

static void begin_session(struct server *server, struct client *client, struct connection *link)
{
    struct request request = {.kind = OP_CREATE_SESSION};
    const struct bytes ids = {"ip:10.0.0.1", sizeof "ip:10.0.0.1"};
    const uint64_t mark = mark_of(client, link);
    open_root(server->replica);
    if (has_expired(server->replica, client, link)) {
        if (link == newest_link(client))
            client->session = 0;
        end_link(server->cluster, client, link);
    } else if (link->stage == LINK_CREATING) {
        request.create_session = (struct op_create_session){.timeout_ms = 4000, .host = {"zk", 2}, .ids = ids};
        memcpy(request.create_session.nonce, &mark, sizeof mark);
        pipeline_propose_own(server->replica, &request);
    } else {
        request.kind = OP_TAKE_SESSION;
        request.take_session =
            (struct op_take_session){.session = link->session, .timeout_ms = 4000, .ids = ids, .taker = mark};
        submit_take_session(server->replica, &request);
    }
}

static void run_connect(struct cluster *cluster, struct event *event)
{
    const struct parcel *parcel = event->load;
    struct client *client = &cluster->zk->clients[parcel->client];
    struct connection *link = &client->links[parcel->turn % LINKS];
    if (link->turn != parcel->turn || !link_lives(cluster, link))
        return;
    link->arrived = true;
    loop_readable(cluster->servers[link->server], 0);
}

static void run_request(struct cluster *cluster, struct event *event)
{
    const struct parcel *parcel = event->load;
    struct connection *link = &cluster->zk->clients[parcel->client].links[parcel->turn % LINKS];
    if (link->turn != parcel->turn || link->stage != LINK_OPEN || !link_lives(cluster, link) || link->count == ASKED)
        return;
    struct server *server = cluster->servers[link->server];
    struct pending *pending = &link->pending[link->count++];
    *pending = parcel->request;
    pending->number = ++link->number;
    loop_readable(server, 0);
}

static void open_link(struct server *server, struct client *client, struct connection *link, uint64_t session)
{
    struct session_info info;
    bool known = state_session(server->replica->state, session, &info);
    assert(known);
    link->stage = LINK_OPEN;
    link->session = session;
    link->number = info.last_number;
    if (link == newest_link(client)) {
        client->session = session;
        client->session_zxid = state_zxid(server->replica->state);
    }
    trace(server->cluster, "%u: client %u has session %llu by its connection %llu", server->id, client->index,
          (unsigned long long)session, (unsigned long long)link->turn);
}

/* Submits the session's entry again after a change of leader. The requests in flight become void, and get new
 * numbers. */
static void number_anew(struct server *server, struct connection *link)
{
    struct session_info info;
    bool known = state_session(server->replica->state, link->session, &info);
    assert(known);
    link->number = info.last_number;
    link->sent = 0;
    for (size_t i = 0; i < link->count; i++)
        link->pending[i].number = ++link->number;
}

static void see_taken(struct server *server, struct client *client, struct connection *link, const struct entry *entry,
                      const struct result *result)
{
    const struct op_take_session *take = &entry->request.take_session;
    bool own = take->taker == mark_of(client, link);
    if (take->session != link->session)
        return;
    if (own && result->code == ERR_OK && link->stage == LINK_TAKING) {
        open_link(server, client, link, take->session);
    } else if (own && result->code == ERR_OK) {
        number_anew(server, link);
    } else if (own || (result->code == ERR_OK && link->stage == LINK_OPEN)) {
        if (own && link == newest_link(client))
            client->session = 0; /* expired */
        end_link(server->cluster, client, link);
    }
}

static void see_request(struct server *server, struct client *client, struct connection *link,
                        const struct entry *entry, const struct result *result)
{
    if (link->stage != LINK_OPEN || entry->session != link->session || result->none || link->count == 0 ||
        link->pending[0].number != entry->number)
        return;
    const struct op *op = link->pending[0].op;
    memmove(&link->pending[0], &link->pending[1], --link->count * sizeof link->pending[0]);
    link->sent -= link->sent > 0;
    if (link == newest_link(client))
        answer(server->cluster, client, op, result);
}

static void see(struct server *server, struct client *client, struct connection *link, const struct entry *entry,
                const struct result *result)
{
    const uint64_t mark = mark_of(client, link);
    const struct request *request = &entry->request;
    if (request->kind == OP_CREATE_SESSION) {
        bool own = link->stage == LINK_CREATING && memcmp(request->create_session.nonce, &mark, sizeof mark) == 0;
        if (own && result->code == ERR_OK)
            open_link(server, client, link, result->id);
    } else if (request->kind == OP_TAKE_SESSION) {
        see_taken(server, client, link, entry, result);
    } else if (request->kind == OP_CLOSE_SESSION && result->code == ERR_OK &&
               request->close_session.session == link->session) {
        if (link == newest_link(client))
            client->session = 0;
        end_link(server->cluster, client, link);
    } else {
        see_request(server, client, link, entry, result);
    }
}

/* The connections of a server, one after the other; NULL at the end. */
static struct connection *next_link(struct server *server, size_t *at, struct client **client)
{
    while (*at < ZK_CLIENTS * LINKS) {
        *client = &server->cluster->zk->clients[*at / LINKS];
        struct connection *link = &(*client)->links[(*at)++ % LINKS];
        if (link->server == server->index && link_lives(server->cluster, link))
            return link;
    }
    return NULL;
}

/* --- what the runtime calls (replica/runtime/zookeeper/zk.h) --- */

void zk_applied(struct replica *replica, const struct entry *entry, const struct result *result)
{
    struct server *server = server_running();
    struct client *client;
    struct connection *link;
    (void)replica;
    for (size_t at = 0; !server->dead && (link = next_link(server, &at, &client)) != NULL;)
        see(server, client, link, entry, result);
}

void zk_resend(struct replica *replica)
{
    struct client *client;
    struct connection *link;
    replica->clients_resend = false;
    for (size_t at = 0; (link = next_link(server_running(), &at, &client)) != NULL;) {
        link->begun = false;
        link->sent = 0;
    }
}

/* Handing a request on can apply entries, which take requests off `pending`, so each one is copied first. */
bool zk_run(struct replica *replica)
{
    struct server *server = server_running();
    struct client *client;
    struct connection *link;
    if (replica->clients_resend)
        zk_resend(replica);
    if (!replica->serving || replica->leader.taking_over || state_version(replica->state) < STATE_VERSION_CLIENTS)
        return false;
    for (size_t at = 0; (link = next_link(server, &at, &client)) != NULL;) {
        if (link->stage != LINK_OPEN && link->arrived && !link->begun) {
            link->begun = true;
            begin_session(server, client, link);
        }
        while (link->stage == LINK_OPEN && link->sent < link->count) {
            const struct pending next = link->pending[link->sent++];
            forward_pending(server, link, &next);
        }
    }
    return replica->clients_resend;
}

void zk_send_away(struct replica *replica)
{
    struct server *server = server_running();
    struct client *client;
    struct connection *link;
    (void)replica;
    for (size_t at = 0; (link = next_link(server, &at, &client)) != NULL;)
        end_link(server->cluster, client, link);
}

/* The rest of zk.h is for sockets, watches and monitoring, which the simulated clients do not have. */
int zk_open(struct replica *replica, const struct replica_zookeeper *options, char *text, size_t text_len)
{
    (void)replica;
    (void)options;
    (void)text_len;
    *text = '\0';
    return ERR_OK;
}

void zk_confirmed(struct replica *replica, const struct peer_heartbeats *acks)
{
    (void)replica;
    (void)acks;
}

void zk_stand_in(struct replica *replica)
{
    (void)replica;
}

void zk_close(struct replica *replica)
{
    (void)replica;
}

void zk_free(struct replica *replica)
{
    (void)replica;
}

void zk_tell(struct replica *replica)
{
    (void)replica;
}

void zk_figures(const struct replica *replica, struct words_figures *figures)
{
    (void)replica;
    (void)figures;
    abort();
}

/* --- the client's side --- */

/* Delivers after a short delay. Sometimes the delay is long, as on a connection that stalls. */
static void post(struct cluster *cluster, struct client *client, void (*run)(struct cluster *, struct event *),
                 const struct pending *request)
{
    struct connection *link = newest_link(client);
    struct parcel *parcel = calloc(1, sizeof *parcel);
    assert(parcel);
    *parcel = (struct parcel){.client = client->index, .turn = client->turn};
    if (request)
        parcel->request = *request;
    uint64_t at_us = cluster->now_us + 300 + (chance(cluster, 50) ? pick(cluster, 800 * MS) : 0);
    link->arrives_us = at_us > link->arrives_us ? at_us : link->arrives_us;
    event_add(cluster,
              (struct event){
                  .run = run, .end = link->server, .other = ENDS_MAX, .life = link->life, .load = parcel, .drop = free},
              link->arrives_us - cluster->now_us);
}

/* Chooses a random server. Once the faults have ended, it chooses the next server of the list, as real clients do. */
static unsigned choose_server(struct cluster *cluster, struct client *client)
{
    const unsigned any = (unsigned)pick(cluster, cluster->server_count);
    const bool next = cluster->healed && newest_link(client)->stage != LINK_OPEN;
    client->tried = next ? (client->tried + 1) % cluster->server_count : any;
    return client->tried;
}

static void connect_anew(struct cluster *cluster, struct client *client)
{
    const unsigned server = choose_server(cluster, client);
    give_up_asked(cluster, client);
    if (server_life(cluster->servers[server]) == 0)
        return;
    client->turn++;
    *newest_link(client) = (struct connection){.turn = client->turn,
                                               .server = server,
                                               .life = server_life(cluster->servers[server]),
                                               .stage = client->session == 0 ? LINK_CREATING : LINK_TAKING,
                                               .session = client->session,
                                               .begun_us = cluster->now_us};
    cluster->outcome->counts.moves += client->session != 0;
    post(cluster, client, run_connect, NULL);
}

/* Every request is unique. Some requests turn a file into a directory. */
static void make_request(struct cluster *cluster, const struct client *client, const uint64_t *uid, char name[32],
                         struct request *request)
{
    const char *parent = chance(cluster, 500) ? "" : client->index == 0 ? "zk0/" : "zk1/";
    snprintf(name, 32, "%sz%llu", parent, (unsigned long long)*uid);
    if (chance(cluster, 100))
        snprintf(name, 32, "zk%u", client->index);
    *request = (struct request){.kind = OP_CREATE};
    request->create = (struct op_create){.at = {ROOT_ID, {name, strlen(name)}},
                                         .kind = KIND_DIRECTORY,
                                         .any_kind = true,
                                         .mode = 0755,
                                         .data = {uid, sizeof *uid},
                                         .acl = {"\037world:anyone", sizeof "\037world:anyone"}};
    request->create.lifetime.ephemeral = name[0] == 'z' && name[1] != 'k' && chance(cluster, 300);
}

static void ask(struct cluster *cluster, struct client *client)
{
    char name[32];
    struct request request;
    struct op op = {.type = DO_MAKE, .mount = ZK_WHO + client->index, .value = check_next_uid(cluster)};
    op.expected = client->turn;
    if (client->asked_count == ASKED)
        return;
    make_request(cluster, client, &op.value, name, &request);
    int code = encode_request(&request, &cluster->encoded);
    struct pending pending = {.len = cluster->encoded.len};
    assert(code == ERR_OK && pending.len <= sizeof pending.bytes);
    memcpy(pending.bytes, cluster->encoded.at, pending.len);
    op.hash = fingerprint(pending.bytes, pending.len, 0);
    pending.op = client->asked[client->asked_count++] = check_called(cluster, op);
    post(cluster, client, run_request, &pending);
}

static void run_client(struct cluster *cluster, struct event *event)
{
    struct client *client = &cluster->zk->clients[event->tag];
    const struct connection *link = newest_link(client);
    bool waits = link->stage != LINK_OPEN && cluster->now_us - link->begun_us < PATIENCE_US;
    bool moves = link->stage != LINK_OPEN || (!cluster->options.calm && chance(cluster, 100));
    if (!link_lives(cluster, link) || (!waits && moves))
        connect_anew(cluster, client);
    for (uint64_t i = pick(cluster, 4); i > 0 && newest_link(client)->stage == LINK_OPEN; i--)
        ask(cluster, client);
    event_add(cluster, *event, pick_between(cluster, 20, 400) * MS);
}

struct zk_clients *zk_clients_new(struct cluster *cluster)
{
    struct zk_clients *zk = calloc(1, sizeof *zk);
    assert(zk);
    zk->cluster = cluster;
    /* These clients leave requests unanswered on purpose. A calm run between regions shows that every write succeeds.
     */
    const bool runs = !cluster->options.script && !(cluster->options.regions && cluster->options.calm);
    for (unsigned i = 0; i < ZK_CLIENTS && runs; i++) {
        zk->clients[i].index = i;
        event_add(cluster, (struct event){.run = run_client, .end = ENDS_MAX, .other = ENDS_MAX, .tag = i},
                  pick(cluster, 2000 * MS));
    }
    return zk;
}

void zk_clients_free(struct zk_clients *zk)
{
    free(zk);
}

/* --- the reference --- */

static struct client *client_of(struct cluster *cluster, uint64_t mark)
{
    uint64_t index = (mark & ((1u << TURN_SHIFT) - 1)) - 1;
    return index < ZK_CLIENTS ? &cluster->zk->clients[index] : NULL;
}

void zk_judge(struct cluster *cluster, const struct entry *entry, const struct result *result)
{
    const struct request *request = &entry->request;
    uint64_t mark = 0;
    if (result->code != ERR_OK)
        return;
    if (request->kind == OP_CREATE_SESSION && request->create_session.ids.len > 0)
        memcpy(&mark, request->create_session.nonce, sizeof mark);
    else if (request->kind == OP_TAKE_SESSION)
        mark = request->take_session.taker;
    struct client *client = client_of(cluster, mark);
    bool late = request->kind == OP_CREATE_SESSION && client && mark >> TURN_SHIFT < client->reigns;
    if (client && !late) /* A late reply belongs to the client's previous session. */
        client->reigns = mark >> TURN_SHIFT;
}

void zk_judge_op(struct cluster *cluster, const struct op *op)
{
    if (op->mount < ZK_WHO)
        return;
    const struct client *client = &cluster->zk->clients[op->mount - ZK_WHO];
    if (op->expected != client->reigns)
        violated(cluster, "Moved", "#%llu of client %u was asked over its connection %llu, but %llu has the session",
                 (unsigned long long)op->uid, client->index, (unsigned long long)op->expected,
                 (unsigned long long)client->reigns);
}

void zk_settled(struct cluster *cluster, uint64_t since_us)
{
    for (unsigned i = 0; i < ZK_CLIENTS; i++)
        if (cluster->zk->clients[i].done_called_us < since_us)
            violated(cluster, "Liveness", "no request of client %u has succeeded since all is well", i);
}
