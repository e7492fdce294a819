/*
 * plant_zk.h - deliberate bugs in the replies to ZooKeeper clients, which show that
 * mount/zookeeper/zookeeper_histories.sh detects them. They are compiled only with -DPACT_PLANT, and are off by
 * default.
 */
#ifndef PACT_ZK_PLANT_H
#define PACT_ZK_PLANT_H

#ifdef PACT_PLANT

#include <stddef.h>

enum zk_bug {
    ZK_BUG_NONE,
    ZK_BUG_READ_AHEAD, /* A read does not wait for the writes that were sent before it. */
    ZK_BUG_EVENT_LATE, /* An event is sent after a reply that may already show the change. */
};
extern enum zk_bug zk_planted;
#define ZK_BUG(name) (zk_planted == ZK_BUG_##name)

struct zk_queue;
void plant_hold_event(struct zk_queue *queue, size_t from); /* Delays the output after `from`. */
void plant_give_event(struct zk_queue *queue);              /* Releases the delayed output. */

#else

#define ZK_BUG(name)                  0
#define plant_hold_event(queue, from) ((void)(from))
#define plant_give_event(queue)       ((void)(queue))

#endif
#endif
