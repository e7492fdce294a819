/* roll_call.h - decides whether the states that the members have brought from ZooKeeper may found an ensemble.
 *
 * A member's ZooKeeper is fenced while the member has such a state. If the members were a quorum of ZooKeeper's voters,
 * then ZooKeeper commits nothing more, and the newest of their states has every acknowledged write. The function is
 * pure. */
#ifndef PACT_ROLL_CALL_H
#define PACT_ROLL_CALL_H

#include "proto/peer.h"

struct roll_answer {
    uint32_t id;
    uint64_t zxid;              /* of the member's state */
    struct peer_switch brought; /* zeros if the member does not answer */
};

struct roll_verdict {
    uint32_t winner; /* the member whose state the ensemble begins with */
    /* Only a state with this zxid may lead. Zab takes equal zxids for equal states. So if another member has the
     * winner's zxid with other content, this zxid is one higher, and the winner must advance its state. */
    uint64_t zxid;
    bool all_voted; /* No member was an observer of ZooKeeper. */
};

/* Takes an answer for each member, sorted by id. Returns zeros, with the reason in `text`, if they must wait. */
struct roll_verdict roll_call(const struct roll_answer *answers, size_t count, char *text, size_t text_len);

#endif
