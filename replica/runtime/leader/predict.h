/* predict.h - keeps the bytes of requests that change nothing out of the log.
 *
 * The log is the history, which has a limited size. A client that may only read could otherwise push other clients'
 * changes out of the history by large requests that are refused. So the leader tries such a request on its own tree
 * first. If the request changes nothing, the leader logs only the result. The result is still committed like any entry,
 * so a deposed leader cannot give it.
 *
 * The trial needs a tree that has all that any client has seen. After an early commit, a follower's tree may be newer
 * than the leader's. The leader then postpones the request, and pauses early commits so that the next trial counts. */
#ifndef PACT_PREDICT_H
#define PACT_PREDICT_H

#include "replica/runtime/loop/runtime.h"

enum prediction {
    PREDICT_NOTHING, /* The request itself must be logged. */
    PREDICT_RESULT,  /* The result may be logged in place of the request. */
    PREDICT_LATER,   /* The request must be dropped. The leader will ask for it again. */
};

/* Tries a session's next request, which has `len` bytes when encoded and must have passed request_check. */
enum prediction predict_result(struct replica *replica, const struct live_session *session,
                               const struct request *request, size_t len, struct op_result *result);
/* Notes that the session's newest number was proposed as an OP_RESULT, whose entry follows the zxid `before`. */
void predict_note(struct replica *replica, struct live_session *session, uint64_t before);

#endif
