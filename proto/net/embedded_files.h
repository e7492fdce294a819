/* embedded_files.h - the files by which other processes find an embedded replica (replica/runtime/embedded.h). They are
 * apart from the replica, so that pactctl does not load a replica's libraries.
 *
 * A function that returns an error also writes its reason to `text`. */
#ifndef PACT_EMBEDDED_FILES_H
#define PACT_EMBEDDED_FILES_H

#include "proto/net/link/link.h"

/* Reads the address and mount key of a directory's replica, for another process. Returns ERR_NO_NODE if there is no
 * address file: no replica has run there, or the last one stopped cleanly. */
int embedded_find(const char *directory, char *address, size_t address_len, struct link_keys *keys, char *text,
                  size_t text_len);

/* --- for the replica --- */

/* Reads the key file of this name. The first call for a directory makes the keys. */
int embedded_read_keys(const char *directory, const char *name, struct link_keys *keys, char *text, size_t text_len);
/* Writes `port`, which stays for the next start, and `address`, which stays only while the replica listens. */
int embedded_write_address(const char *directory, uint16_t port, char *text, size_t text_len);
void embedded_remove_address(const char *directory);
/* Returns the previous port, which other mounts know, if it is free; else 0, which means any port. */
uint16_t embedded_previous_port(const char *directory);

/* Writes the path of a name in the directory. Returns ERR_OK or ERR_NAME_TOO_LONG. */
int embedded_path(char *path, size_t path_len, const char *directory, const char *name, char *text, size_t text_len);
/* Returns the error for errno, after a call for this path has failed. */
int embedded_failure(char *text, size_t text_len, const char *path);

#endif
