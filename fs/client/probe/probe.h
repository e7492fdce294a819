/* probe.h - asks several replicas at once whether they have a leader. Each gets a link of its own, without a session.
 *
 * The questions are asked in rounds. A round is over when each replica has answered a question that was sent in that
 * round, refuses the key, or has been silent for PROBE_SILENCE_MS. A silent replica stays silent until it is heard
 * again, so only the first round waits for it. Times are CLOCK_BOOTTIME in milliseconds. Not thread-safe. */
#ifndef PACT_PROBE_H
#define PACT_PROBE_H

#include <poll.h>

#include "proto/message.h"
#include "proto/net/link/link.h"

enum {
    PROBE_SILENCE_MS = 1400,            /* Only the time in which this process runs counts. */
    PROBE_REPLICAS = 2 * LIMIT_SERVERS, /* There is room for the servers that were given, and for the members. */
};

/* What a replica has said last. */
enum probe_answer {
    PROBE_AWAITED, /* It has not answered yet, or has no room for another link. */
    PROBE_SILENT,
    PROBE_NO_LEADER,
    PROBE_LEADER,
    PROBE_BAD_KEY,
    PROBE_STRANGER, /* It has another replica.key and names another cluster, so it cannot judge the key. */
    PROBE_OTHER_CLUSTER,
    PROBE_RESTORED, /* It serves another cluster, which was restored from a backup after the asker's last entry. */
};

/* Returns what a status means to the asker. It runs inside probe_run, and must not call the probe. */
typedef enum probe_answer probe_judge(void *arg, const struct message_status *status);

struct probe;

/* Begins the first round. The keys are copied. */
struct probe *probe_new(const struct link_keys *keys, probe_judge *judge, void *arg, uint64_t now_ms);
void probe_destroy(struct probe *probe); /* NULL is allowed. */
bool probe_has_keys(const struct probe *probe, const struct link_keys *keys);
/* From now on, a replica that has another replica.key and names another cluster gets PROBE_STRANGER. */
void probe_set_cluster(struct probe *probe, const uint8_t cluster[CLUSTER_ID_BYTES]);

/* Adds a replica to this round and all later ones. It does nothing if the probe has that address or is full. */
void probe_add(struct probe *probe, const char *address);
void probe_begin_round(struct probe *probe);
/* Connects, receives and asks. Returns the latest time for the next call. */
uint64_t probe_run(struct probe *probe, uint64_t now_ms);
/* Fills in the descriptors to poll for the next probe_run, and returns their number. */
size_t probe_fds(const struct probe *probe, struct pollfd fds[PROBE_REPLICAS]);

bool probe_round_is_over(const struct probe *probe);
/* Returns PROBE_AWAITED for an address that the probe does not have. */
enum probe_answer probe_answer_of(const struct probe *probe, const char *address);
/* Returns the shortest time that a replica with PROBE_LEADER has taken to answer. Returns UINT64_MAX for any other. */
uint64_t probe_trip_ms(const struct probe *probe, const char *address);
/* Returns how many replicas have this answer. */
size_t probe_count(const struct probe *probe, enum probe_answer answer);
/* Returns the address of a replica that has a leader, another one at each call, or NULL. The probe owns the text. */
const char *probe_next_with_leader(struct probe *probe);

#endif
