/* reads.h - the handlers of the requests that need no log entry and set at most a one-time watch. */
#ifndef PACT_ZK_READS_H
#define PACT_ZK_READS_H

#include "replica/zk/call.h"

call_handler read_stat, read_data, read_acl_list, read_children, read_descendants;
call_handler read_ephemerals, read_identity, read_sync, read_nothing, refuse_reconfig;

#endif
