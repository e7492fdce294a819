/* hosts.h - the two mounts: their paths, and the calls that every part of the test makes. A failure ends the test.
 *
 * Below each mount's root, team/ is the granted directory and away/ is not. Each of the model's directories is
 * team/dN or away/dN, and its names are f0 and so on. The test ignores names that do not begin with f. */
#ifndef PACT_TESTS_FSX_TREE_HOSTS_H
#define PACT_TESTS_FSX_TREE_HOSTS_H

#include "tests/mount/files/fsx_tree/model.h"

struct path {
    char text[512];
};

/* `roots` are borrowed. */
void hosts_begin(char *const roots[HOSTS]);
const char *host_name(int host);
/* How long the test waits for something that must come, in milliseconds. */
int patience_ms(void);

struct path host_path(int host, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The team's host always uses the path inside its grant, even while the directory is outside. */
struct path directory_path(int host, int directory);
struct path name_path(int host, int name, const char *token);

/* Makes the host show the newest state. It does nothing if the host has shown that state already. */
void host_sync(int host);
/* Returns a random name in a directory that the host sees, or -1 if none is found. */
int some_name(int host);
int some_used_name(int host);
int some_free_name(int host);

/* Writes new random bytes, and returns `before` extended by them. */
struct content write_some(int fd, struct content before);
/* Reads to the end of the file, and closes it. */
struct content read_and_close(int fd);
/* Does the same, but returns false with errno set if a read fails. */
bool try_read_and_close(int fd, struct content *content);

#endif
