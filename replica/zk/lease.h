/* lease.h - decides for how long a replica may let a ZooKeeper client trust its session.
 *
 * The replica reports a client's session to the leader after the client has spoken. The leader confirms a report once a
 * majority has answered the leader. No leader ends the session earlier than its timeout after such a report was sent.
 * All times below count from the sending of the last confirmed report.
 *
 *  1. The replica sends the client nothing after a third of the timeout. A client trusts its session for two thirds of
 *     the timeout after it has received anything.
 *  2. The replica resets the connection after two thirds of the timeout, if the client has spoken since. Silence does
 *     not warn every client: kazoo looks at no clock while it has requests to send.
 *  3. Nothing but a confirmation lengthens these times.
 *
 * A client that runs may be silent for longer than a third of its timeout, so output can cause a report too.
 *
 *  4. A reply counts as if the client had spoken. The C library sends no ping while it waits for a reply.
 *  5. An event that rule 1 holds back causes a report only if the session has no ephemerals, and only within one
 * timeout after the client has spoken. kazoo and Node's client put off their ping at each event. Such a client cannot
 * be told from a dead one, whose ephemerals must go on time.
 *
 * A majority elsewhere may go on while this replica has no leader.
 *
 *  6. Such a replica resets each connection while the client still has the time to reach another replica.
 *
 * The code is pure. Times are milliseconds of a clock that also runs while the machine is suspended. */
#ifndef PACT_ZK_LEASE_H
#define PACT_ZK_LEASE_H

#include <stdbool.h>
#include <stdint.h>

/* A lease of zeros is that of a client without a session, which has nothing to lose. */
struct zk_lease {
    uint32_t timeout_ms;
    uint64_t confirmed_ms; /* when the last confirmed report was sent */
    uint64_t reported_ms;  /* when the last report was sent */
    uint64_t spoke_ms;     /* when the client was last heard */
    uint64_t wanted_ms;    /* when there last was a reason for a report */
    uint64_t doubted_ms;   /* when the first such reason came after a time in which all was confirmed */
};

/* `asked_ms` is no later than the request to create or take the session, which counts as the first report. */
struct zk_lease zk_lease_new(uint32_t timeout_ms, uint64_t asked_ms, uint64_t now_ms);
void zk_lease_hear(struct zk_lease *lease, uint64_t now_ms);
/* Notes that rule 1 holds back an event for a session without ephemerals. */
void zk_lease_hold_event(struct zk_lease *lease, uint64_t now_ms);
void zk_lease_confirm(struct zk_lease *lease, uint64_t reported_ms);

/* Returns whether there was a reason for a report after the last confirmed report. */
bool zk_lease_is_unconfirmed(const struct zk_lease *lease);
/* Returns whether the session must be reported now. The caller then sets `reported_ms`. */
bool zk_lease_needs_report(const struct zk_lease *lease, uint64_t now_ms);
bool zk_lease_lets_send(const struct zk_lease *lease, uint64_t now_ms); /* rule 1 */
/* Returns whether two thirds of the timeout have passed. */
bool zk_lease_has_run_out(const struct zk_lease *lease, uint64_t now_ms);
bool zk_lease_ends_connection(const struct zk_lease *lease, uint64_t now_ms); /* rule 2 */
bool zk_lease_needs_move(const struct zk_lease *lease, uint64_t now_ms);      /* rule 6 */

#endif
