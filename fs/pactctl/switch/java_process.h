/* java_process.h - finds the options of a running ZooKeeper, which a unit or any script may have set. */
#ifndef PACT_SWITCH_JAVA_PROCESS_H
#define PACT_SWITCH_JAVA_PROCESS_H

#include <jansson.h>
#include <sys/types.h>

/* Looks for a ZooKeeper of root or of `user` that was started with this zoo.cfg. Returns its options -D as in
 * properties.h, which the caller releases; or NULL if no such process is visible. */
json_t *java_process_options(const char *cfg_path, uid_t user);

#endif
