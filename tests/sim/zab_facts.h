/* zab_facts.h - what the checks read of Zab beyond zab.h. No file can include both Zab's and the runtime's internal
 * headers, because their names clash. */
#ifndef PACT_SIM_ZAB_FACTS_H
#define PACT_SIM_ZAB_FACTS_H

#include "replica/zab/history.h"

/* The fields are those of struct zab and struct peer in replica/zab/internal.h. The pointers are borrowed from Zab. */
struct zab_facts {
    uint64_t tag;
    struct zab_epochs epochs;
    const struct history *history;
    const struct zab_list *now, *next;
    uint64_t now_zxid, next_zxid;
    uint64_t commit, early, snapshot, ping;
    bool joins, full;
};

struct zab_peer_facts {
    uint64_t tag;
    bool linked, voter, fed;
};

struct zab_facts zab_facts(const struct zab *zab);
struct zab_peer_facts zab_peer_facts(const struct zab *zab, uint32_t id); /* All are zero for an unknown peer. */

#endif
