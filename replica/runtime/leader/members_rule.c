#include "replica/runtime/leader/members_rule.h"

#include <stdbool.h>
#include <stddef.h>

enum { ANY = 0, HAS_DATA = HAS_FOUNDERS | HAS_LIST };

/* The first row that fits decides. */
static const struct row {
    unsigned disk, list, option, peers;
    enum rule_step step;
} table[] = {
    /* clang-format off */
    {IS_FOREIGN | IS_SUPERSEDED, ANY,        ASKS_ADOPT,   ANY,                      STEP_TAKE_OVER},
    {IS_FOREIGN | IS_SUPERSEDED, ANY,        ANY,          ANY,                      STEP_REFUSE},
    {HAS_NOTHING,                ANY,        ANY,          PEERS_SILENT,             STEP_FOUND},
    {HAS_NOTHING,                ANY,        ANY,          ANY,                      STEP_JOIN},
    {HAS_DATA,                   ANY,        ANY,          PEERS_WENT_ON,            STEP_RETIRE},
    {HAS_DATA,                   ANY,        ASKS_RECOVER, PEERS_LEAD | PEERS_AHEAD, STEP_DECLINE},
    {HAS_DATA,                   ANY,        ASKS_RECOVER, PEERS_SILENT,             STEP_RECOVER},
    {HAS_FOUNDERS,               LIST_SAME,  ANY,          ANY,                      STEP_MEMBER},
    {HAS_FOUNDERS,               ANY,        ASKS_RECOVER, ANY,                      STEP_AWAIT},
    {HAS_FOUNDERS,               LIST_ALONE, ASKS_ADOPT,   ANY,                      STEP_TAKE_OVER},
    {HAS_FOUNDERS,               LIST_LATER, ANY,          ANY,                      STEP_AWAIT},
    {HAS_FOUNDERS,               ANY,        ANY,          ANY,                      STEP_REFUSE},
    {HAS_LIST,                   ANY,        ASKS_ADOPT,   PEERS_LEAD,               STEP_PROPOSE},
    {HAS_LIST,                   LIST_COPY,  ASKS_ADOPT,   PEERS_SILENT,             STEP_OVERRIDE},
    {HAS_LIST,                   ANY,        ANY,          ANY,                      STEP_MEMBER},
    /* clang-format on */
};

static bool fits(unsigned cell, unsigned fact)
{
    return cell == ANY || (cell & fact) != 0;
}

enum rule_step members_rule(struct rule_facts facts)
{
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const struct row *row = &table[i];
        if (fits(row->disk, facts.disk) && fits(row->list, facts.list) && fits(row->option, facts.options) &&
            fits(row->peers, facts.peers))
            return row->step;
    }
    return STEP_REFUSE; /* No replica has these facts. */
}
