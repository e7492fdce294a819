/* message.h - the exit codes and error messages of pactctl and the recipes. */
#ifndef PACT_JOB_MESSAGE_H
#define PACT_JOB_MESSAGE_H

enum { EXIT_DONE = 0, EXIT_FAILED = 1, EXIT_USAGE = 2 };
/* A command returns this value to make the program print the command's usage, and exit with EXIT_USAGE. EXIT_USAGE
 * itself could also be the status of a job. */
enum { WRONG_ARGUMENTS = -1 };

/* Sets the name that begins each message, which is "pactctl" by default. The name is borrowed. */
void message_set_program(const char *name);
/* Prints "PROGRAM: …" to stderr as one escaped line, and returns EXIT_FAILED or EXIT_USAGE. */
int fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
int usage(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns EXIT_DONE for NULL. Otherwise works like usage(), and frees the message. */
int usage_if(char *message);

#endif
