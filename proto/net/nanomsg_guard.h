/*
 * nanomsg_guard.h - keeps nanomsg from aborting the process on an error of the system.
 *
 *   nanomsg 1.1.5 aborts if                                     the guard
 *   bind fails before a connect, as when no port is free        skips that bind, so connect chooses the port or fails
 *   accept4 fails with an error that it does not expect         reports an aborted connection instead
 *   its first socket gets no thread, eventfd or epoll instance  tries these first
 *
 * The first two calls happen in nanomsg's own thread, and no option changes them. The guard therefore defines bind and
 * accept4 in the program, where the dynamic linker finds them before the C library's. They pass the calls of all other
 * code on unchanged.
 *
 * nanomsg's other assertions on errno are about calls that cannot fail on a valid descriptor, or about memory.
 */
#ifndef PACT_NANOMSG_GUARD_H
#define PACT_NANOMSG_GUARD_H

/* These replace nn_socket and nn_close. The first returns a socket of the domain AF_SP, or -1 with errno. */
int guard_open_socket(int protocol);
void guard_close_socket(int socket);

#endif
