/* signals.h - the signals that tell a program to end: SIGTERM, SIGINT and SIGHUP. One started with SIGHUP ignored, as
 * nohup does it, is to outlive its terminal: then SIGHUP is none of them. */
#ifndef PACT_SIGNALS_TO_END_H
#define PACT_SIGNALS_TO_END_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

sigset_t signals_to_end(void);
/* SIG_BLOCK or SIG_UNBLOCK, in the calling thread. Whoever started the program may have left them blocked. */
void signals_mask_end(int how);
/* Starts a thread with all signals blocked: they are for the threads that wait for them. Returns false if it fails. */
bool thread_start_unsignalled(pthread_t *thread, void *(*run)(void *arg), void *arg);

#endif
