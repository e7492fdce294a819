/* id_map.h - the user and group ids that this process's user namespace maps. The kernel refuses every change of an
 * inode whose owner or group is not mapped, even a ghost's. */
#ifndef PACT_ID_MAP_H
#define PACT_ID_MAP_H

#include <stdbool.h>
#include <sys/stat.h>

struct id_map;

/* Reads the maps from /proc. If one cannot be read, all of its ids count as mapped. Never returns NULL. */
struct id_map *id_map_new(void);
void id_map_free(struct id_map *map);
/* Replaces an owner or group that is not mapped with this process's own. Returns whether it has replaced any. */
bool id_map_substitute(const struct id_map *map, struct stat *attr);

#endif
