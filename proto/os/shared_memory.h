/* shared_memory.h - memory that a process shares with its children, also with those that execute another program. */
#ifndef PACT_SHARED_MEMORY_H
#define PACT_SHARED_MEMORY_H

#include <stddef.h>

/* Returns a close-on-exec descriptor of so many zero bytes, or -1 with errno. RLIMIT_FSIZE applies. */
int shared_memory_create(const char *name, size_t bytes);
/* Maps that memory for good. With -1, it maps new memory that only forked processes share. Only touched pages take
 * memory. Returns NULL on failure, also if the descriptor has another size. */
void *shared_memory_map(int fd, size_t bytes);

#endif
