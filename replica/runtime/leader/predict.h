/* predict.h - keeps the bytes of requests that change nothing out of the log.
 *
 * The log is the history, which has a limited size. A client that may only read could otherwise push other clients'
 * changes out of the history by large requests that are refused. So the leader tries such a request on its own tree
 * first. If the request changes nothing, the leader logs only the result. The result is still committed like any entry,
 * so a deposed leader cannot give it. */
#ifndef PACT_PREDICT_H
#define PACT_PREDICT_H

#include "replica/runtime/core/runtime.h"

/* Returns whether the leader may log *result in place of a session's next request, which has `len` bytes when encoded.
 * The request must have passed request_check. */
bool predict_result(struct replica *replica, const struct live_session *session, const struct request *request,
                    size_t len, struct op_result *result);
/* Notes that the session's newest number was proposed as an OP_RESULT, whose entry follows the zxid `before`. */
void predict_note(struct replica *replica, struct live_session *session, uint64_t before);

#endif
