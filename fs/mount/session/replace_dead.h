/* replace_dead.h - a mount in the place of a dead one, with no moment in which the directory below them shows. */
#ifndef PACT_REPLACE_DEAD_H
#define PACT_REPLACE_DEAD_H

struct mount_options;

/* Mounts beneath what is mounted at options->mountpoint, and then takes that away. As root. Returns the descriptor of
 * /dev/fuse, which is the caller's; -1: this kernel cannot (Linux 6.5 can), or may not there, and nothing has changed.
 */
int replace_dead_mount(const struct mount_options *options);

#endif
