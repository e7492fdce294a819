/*
 * signals.h - the signals that ask a program to exit: SIGTERM, SIGINT and SIGHUP. SIGHUP is left out if the program was
 * started with it ignored, as by nohup, because the program should then outlive its terminal.
 */
#ifndef PACT_SIGNALS_TO_END_H
#define PACT_SIGNALS_TO_END_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

sigset_t signals_to_end(void);
/* Applies SIG_BLOCK or SIG_UNBLOCK to those signals in the calling thread. The parent may have left them blocked. */
void signals_mask_end(int how);
/*
 * Starts a thread with all signals blocked, so that they reach the threads that wait for them. Returns false on
 * failure.
 */
bool thread_start_unsignalled(pthread_t *thread, void *(*run)(void *arg), void *arg);

#endif
