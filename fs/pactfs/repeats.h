/* repeats.h - warns of a mount option that has no effect because of another one. Such a list is no error, since a unit
 * or an fstab line may override the options that come before its own. */
#ifndef PACT_PACTFS_REPEATS_H
#define PACT_PACTFS_REPEATS_H

#include <stddef.h>

/* The options so far, which begin as {0}. */
struct repeats {
    char **options; /* owned */
    size_t count, capacity;
};

/* Copies an option, NAME or NAME=VALUE. Prints a warning if it contradicts an earlier one. */
void repeats_note(struct repeats *repeats, const char *option);
void repeats_free(struct repeats *repeats);

#endif
