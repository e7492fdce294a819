/* reload_socket.h - how `pactfs --reload` and a successor reach the supervisor of a mount.
 *
 * The supervisor listens at the abstract address pactfs/DEVICE/RANDOM, so it needs no directory, and no other user can
 * take the address first. The command finds the address in /proc/net/unix. Each side checks the other's user. The
 * request is the word "reload". The answer is a digit for the exit status, and a message. All releases share this.
 *
 * A successor gets the mount's descriptors and secrets, and may have another network namespace. So with -o takeover,
 * the supervisor also listens at the file takeover-DEVICE beside its record. A container reaches that socket only if it
 * has the directory as a volume. The file stays, because it may belong to the next mount of that device by the end. */
#ifndef PACT_RELOAD_SOCKET_H
#define PACT_RELOAD_SOCKET_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

enum { RELOAD_TEXT_BYTES = 1024 };
#define ONLY_OWNER_TAKES_OVER "only the mount's owner may take over"

/* Returns a listening descriptor, or -1. */
int reload_socket_listen(dev_t device);
/* Returns the connection of a request that is allowed, or -1. */
int reload_socket_accept(int listener);
/* Answers, and closes the connection. */
void reload_socket_answer(int asker, int status, const char *text);

/* Each returns a descriptor that does not block, or -1. The other end of a connection belongs to the same user. */
int takeover_socket_listen(dev_t device);
int takeover_socket_accept(int listener);
int takeover_socket_connect(dev_t device);

struct found_mount {
    dev_t device;
    uid_t owner;
    bool is_whole; /* It is no bind mount of a subdirectory. */
};

/* Resolves the mount point into `path` without a call to the mount. Returns whether a pactfs is on top there. */
bool reload_socket_find_mount(const char *mountpoint, char path[PATH_MAX], struct found_mount *found);
/* Runs the command, and returns its exit status. */
int reload_socket_ask(const char *mountpoint);

#endif
