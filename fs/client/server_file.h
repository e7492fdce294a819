/* server_file.h - the file that lists the servers of an ensemble, normally /etc/pactfs/servers. Each line has one or
 * more HOST:PORT, separated by commas. A line may end with a comma, and # begins a comment.
 *
 * If the first line is the marker that server_file_format writes, clients rewrite the file when the members change.
 * A host can then still find the ensemble after all the members that it first knew have left. */
#ifndef PACT_SERVER_FILE_H
#define PACT_SERVER_FILE_H

#include <stddef.h>

#define DEFAULT_CONFIG_DIR "/etc/pactfs"

/* Reads the file into `list`, as HOST:PORT,… in `cap` bytes. On failure `text` names the file and the reason. Returns
 * ERR_OK; ERR_NO_NODE if the file cannot be opened; ERR_IO; or ERR_INVALID if the list is empty or too long. */
int server_file_read(const char *path, char *list, size_t cap, char *text, size_t text_len);
/* Checks the addresses, which server_file_read does not. Returns ERR_OK, an error of that function, or ERR_INVALID with
 * "PATH:LINE: reason" in `text`. */
int server_file_check(const char *path, char *text, size_t text_len);
/* Returns the content of a file that has the marker and the comma-separated `list`. The caller frees it. */
char *server_file_format(const char *list);
/* Replaces the file atomically by one with `list`, and waits for the disk. Does nothing if the file is missing, lacks
 * the marker or has that list already. Returns ERR_OK, or ERR_IO with the reason in `text`. */
int server_file_update(const char *path, const char *list, char *text, size_t text_len);

#endif
