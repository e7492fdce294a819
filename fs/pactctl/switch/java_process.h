/* java_process.h - finds the options of a running ZooKeeper, which a unit or any script may have set. */
#ifndef PACT_SWITCH_JAVA_PROCESS_H
#define PACT_SWITCH_JAVA_PROCESS_H

#include <jansson.h>
#include <stdbool.h>

/* Looks for a ZooKeeper of root or of the owner of its files that was started with this zoo.cfg, or with another one
 * that has the same dataDir, as in a container. Returns its options -D and the settings of that other file, as in
 * properties.h; the caller releases them. Returns NULL if no such process is visible. Appends a text to the array
 * `unread` for each source of options that cannot be read. Sets *has_own_network to whether the server is in another
 * network namespace. */
json_t *java_process_options(const char *cfg_path, const char *data_dir, json_t *unread, bool *has_own_network);

#endif
