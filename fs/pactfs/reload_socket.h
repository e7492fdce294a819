/* reload_socket.h - how `pactfs --reload` reaches the supervisor of a mount.
 *
 * The supervisor listens at the abstract address pactfs/DEVICE/RANDOM, so it needs no directory, and no other user can
 * take the address first. The command finds the address in /proc/net/unix. Each side checks the other's user. The
 * request is the word "reload". The answer is a digit for the exit status, and a message. All releases share this. */
#ifndef PACT_RELOAD_SOCKET_H
#define PACT_RELOAD_SOCKET_H

#include <sys/types.h>

enum { RELOAD_TEXT_BYTES = 1024 };

/* Returns a listening descriptor, or -1. */
int reload_socket_listen(dev_t device);
/* Returns the connection of a request that is allowed, or -1. */
int reload_socket_accept(int listener);
/* Answers, and closes the connection. */
void reload_socket_answer(int asker, int status, const char *text);

/* Runs the command, and returns its exit status. */
int reload_socket_ask(const char *mountpoint);

#endif
