/* zab_tale_link.c - see zab_tale.h: links between replicas, FIFO while they last. */
#include "proto/base/memory.h"
#include "tests/support/zab_tale.h"

static struct tale_link *link_of(struct tale *tale, uint32_t a, uint32_t b)
{
    return a < b ? &tale->links[a][b] : &tale->links[b][a];
}

void tale_pipe_clear(struct tale_pipe *pipe)
{
    while (pipe->first != NULL) {
        struct tale_packet *packet = pipe->first;
        pipe->first = packet->next;
        free(packet);
    }
    pipe->last = NULL;
}

static void close_link(struct tale *tale, uint32_t a, uint32_t b)
{
    struct tale_link *link = link_of(tale, a, b);
    link->up = false;
    link->up_ms = 0;
    tale_pipe_clear(&tale->pipes[a][b]);
    tale_pipe_clear(&tale->pipes[b][a]);
}

void tale_link_open(struct tale *tale, uint32_t a, uint32_t b)
{
    struct tale_link *link = link_of(tale, a, b);
    if (tale->shell.nodes[a].zab == NULL || tale->shell.nodes[b].zab == NULL || link->blocked)
        return;
    close_link(tale, a, b);
    link->up_ms = tale->shell.now_ms + 2 + (tale->fixed ? 0 : tale_draw(tale, 15));
}

static void greet(struct tale *tale, uint32_t from, uint32_t to)
{
    tale_deliver(tale, from, to,
                 &(struct shell_packet){.kind = PACKET_LINK_UP, .log = tale->shell.nodes[from].disk.number});
}

void tale_link_up(struct tale *tale, uint32_t a, uint32_t b)
{
    struct tale_link *link = link_of(tale, a, b);
    link->up_ms = 0;
    link->up = true;
    greet(tale, b, a);
    greet(tale, a, b);
}

/* A replica is told that its link is down; by chance it is not, and learns of it when the link is up again. */
static void tell_down(struct tale *tale, uint32_t id, uint32_t peer)
{
    if (tale->shell.nodes[id].zab != NULL && !tale->hosts[id].frozen && (tale->fixed || tale_draw(tale, 2) == 0))
        tale_deliver(tale, peer, id, &(struct shell_packet){.kind = PACKET_LINK_DOWN});
}

void tale_unlink_all(struct tale *tale, uint32_t id)
{
    FOR_IDS (&tale->shell, other) {
        if (other == id)
            continue;
        const bool was_up = link_of(tale, id, other)->up;
        close_link(tale, id, other);
        if (was_up)
            tell_down(tale, other, id);
    }
}

void tale_reset(struct tale *tale, uint32_t a, uint32_t b)
{
    if (!link_of(tale, a, b)->up)
        return;
    tale_drop(tale, b, a);
    tell_down(tale, b, a);
}

void tale_drop(struct tale *tale, uint32_t from, uint32_t peer)
{
    if (!link_of(tale, from, peer)->up)
        return;
    close_link(tale, from, peer);
    tale_link_open(tale, from, peer);
    tell_down(tale, peer, from);
}

void tale_block(struct tale *tale, uint32_t a, uint32_t b, bool blocked)
{
    struct tale_link *link = link_of(tale, a, b);
    if (link->blocked == blocked)
        return;
    link->blocked = blocked;
    if (blocked)
        close_link(tale, a, b);
    else
        tale_link_open(tale, a, b);
}

/* Of what has been sent, now and then. */
static void keep_stale(struct tale *tale, struct tale_pipe *pipe, const struct shell_packet *packet)
{
    if (pipe->stale.log == 0 || (!tale->fixed && tale_draw(tale, 4) == 0))
        pipe->stale = *packet;
}

void tale_replay(struct tale *tale, uint32_t from, uint32_t to)
{
    const struct shell_packet stale = tale->pipes[from][to].stale;
    tale->pipes[from][to].stale.log = 0;
    if (stale.log != 0)
        tale_send(tale, from, to, &stale);
}

static uint64_t draw_delay_ms(struct tale *tale)
{
    if (tale->fixed)
        return 1 + tale->distance_ms;
    return tale_draw(tale, 30) == 0 ? tale_draw(tale, 60) : tale_draw(tale, 4);
}

void tale_send(struct tale *tale, uint32_t from, uint32_t to, const struct shell_packet *packet)
{
    struct tale_pipe *pipe = &tale->pipes[from][to];
    if (!link_of(tale, from, to)->up) /* the sender has not heard of it yet */
        return;
    if (packet->kind == PACKET_ZAB && packet->message.kind == ZAB_ENTRIES)
        keep_stale(tale, pipe, packet);
    struct tale_packet *sent = mem_alloc(sizeof *sent);
    *sent = (struct tale_packet){.due_ms = tale->shell.now_ms + draw_delay_ms(tale), .content = *packet};
    if (pipe->last != NULL && sent->due_ms < pipe->last->due_ms)
        sent->due_ms = pipe->last->due_ms;
    if (pipe->last != NULL)
        pipe->last->next = sent;
    else
        pipe->first = sent;
    pipe->last = sent;
}

/* The receiver needs some time to write a snapshot. The later packets of that link wait meanwhile. */
void tale_receive(struct tale *tale, uint32_t from, uint32_t to)
{
    struct tale_pipe *pipe = &tale->pipes[from][to];
    struct tale_packet *packet = pipe->first;
    if (packet->content.kind == PACKET_SNAPSHOT_END && !packet->is_written) {
        packet->is_written = true;
        packet->due_ms = tale->shell.now_ms + 5 + (tale->fixed ? 0 : tale_draw(tale, 60));
        return;
    }
    pipe->first = packet->next;
    if (pipe->first == NULL)
        pipe->last = NULL;
    tale_deliver(tale, from, to, &packet->content);
    free(packet);
}
