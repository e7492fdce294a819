/* Messages on their way, and the mailboxes in which they wait until their process reads them. */
#include "tests/sim/network.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"

struct packet *packet_new(const void *message, size_t len, bool urgent)
{
    struct packet *packet = mem_alloc(sizeof *packet + len);
    packet->refs = 1;
    packet->urgent = urgent;
    packet->len = len;
    memcpy(packet->bytes, message, len);
    return packet;
}

void packet_unref(struct packet *packet)
{
    if (packet && --packet->refs == 0)
        free(packet);
}

void mail_add(struct mail **box, enum mail_kind kind, void *from, struct packet *packet)
{
    struct mail *mail = mem_alloc(sizeof *mail);
    *mail = (struct mail){.kind = kind, .from = from, .packet = packet};
    if (packet)
        packet->refs++;
    DL_APPEND(*box, mail);
}

bool mail_take(struct mail **box, struct mail *taken)
{
    struct mail *mail = *box;
    if (!mail)
        return false;
    DL_DELETE(*box, mail);
    *taken = *mail;
    free(mail);
    return true;
}

void mail_discard(struct mail **box, const void *from)
{
    struct mail *mail, *next;
    DL_FOREACH_SAFE(*box, mail, next)
    {
        if (mail->from != from)
            continue;
        DL_DELETE(*box, mail);
        packet_unref(mail->packet);
        free(mail);
    }
}
