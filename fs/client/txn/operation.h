/* operation.h - turns the words of a command line or of a transaction into a request, which borrows from the words.
 *
 * A function that returns `char *` for a refusal returns NULL, or a message that the caller frees. Those functions use
 * getopt(3), so only one thread at a time may call them. */
#ifndef PACT_OPERATION_H
#define PACT_OPERATION_H

#include "proto/request.h"

/* --- operation.c --- */

enum { DIRECTORY_MODE = 0755, FILE_MODE = 0644 };
/* Converts a path such as "/a/b" to a place below the root. */
struct where where_of(const char *path);
struct where parent_of(struct where at); /* The root is its own parent. */
/* Returns the length of the path's last name. */
uint32_t last_name_bytes(struct where at);
bool parse_number(const char *text, int64_t *number); /* 0 … INT64_MAX */
/* Returns the requested path with the name that the create has produced. The caller frees it. */
char *created_path(struct where at, const char *name);
/* Refuses an empty path, which usually comes from an unset shell variable. */
char *path_refusal(const char *path);
/* The options of create that a request cannot express. An option is refused if its pointer is NULL. */
struct create_options {
    bool *parents;  /* -p */
    int32_t *owner; /* -o PID */
};
/* Parses a create, set, rm or check; words[0] is the command. `edits` has room for two. A value of "-" is returned
 * unchanged. `optind` is the path's index then. */
char *parse_request(int count, char **words, struct request *request, struct edit *edits, struct create_options more);

/* --- words.c --- */

#define NUL_REFUSAL "only a value can have a NUL byte"
enum { LIMIT_WORDS = 16 };
struct words {
    char *list[LIMIT_WORDS + 1]; /* They point into the line, and NULL follows the last. */
    int count;
    size_t last_len;     /* The length of the last word, which is the only one that may contain NUL bytes. */
    const char *comment; /* the text after the #, or NULL */
};
/* Splits a line in place, with the quotes, backslashes and comments of a shell, and with $'…' at the start of a word.
 * Nothing is expanded. A quote or a backslash that looks like a part of the value is refused, where a shell would drop
 * it. Returns NULL, or a static error message. */
const char *words_split(char *line, struct words *words);

/* --- options.c --- */

struct option;
/* Works like getopt_long, and remembers the option for option_refusal. `options` may be NULL. */
int option_next(int count, char **words, const char *letters, const struct option *options);
/* Returns a message that names the last option, and says what the option or the command accepts. Call it if option_next
 * has returned '?', or if the value is wrong. `command` is NULL for the options before a command. */
char *option_refusal(const char *command);
/* Returns a message if an option at the start of a command's words has two different values.
 * `letters` and `options` are as for getopt_long, which begins anew afterwards. */
char *find_repeat(int count, char **words, const char *letters, const struct option *options);

#endif
