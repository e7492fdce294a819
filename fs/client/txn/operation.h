/* operation.h - turns the words of a command line or of a transaction into a request, which borrows from the words.
 *
 * A function that returns `char *` for a refusal returns NULL, or a message that the caller frees. The values of
 * the options are static, so only one thread at a time may make a request. */
#ifndef PACT_OPERATION_H
#define PACT_OPERATION_H

#include "fs/options/options.h"
#include "proto/request.h"

/* --- operation.c --- */

enum { DIRECTORY_MODE = 0755, FILE_MODE = 0644 };
/* Converts a path such as "/a/b" to a place below the root. */
struct where where_of(const char *path);
struct where parent_of(struct where at); /* The root is its own parent. */
/* Returns the length of the path's last name. */
uint32_t last_name_bytes(struct where at);
/* Returns the requested path with the name that the create has produced. The caller frees it. */
char *created_path(struct where at, const char *name);
/* Refuses an empty path, which usually comes from an unset shell variable. */
char *path_refusal(const char *path);

/* The options that a command and a line of a transaction share. */
extern const struct option_row create_options[], set_options[], rm_options[];
/* These three take the operands, once the options have been parsed. `edits` has room for two. A value of "-" is
 * returned unchanged. The option -r is refused if `is_recursive` is NULL. */
char *make_create_request(char **words, struct request *request);
char *make_set_request(char **words, struct request *request, struct edit *edits);
char *make_rm_request(char **words, struct request *request, bool *is_recursive);
/* Parses a line of a transaction, in which words[0] is create, set, rm or check. *owner is the PID of -o, or 0. */
char *parse_request(char **words, struct request *request, struct edit *edits, int32_t *owner);

/* --- words.c --- */

#define NUL_REFUSAL "only a value can have a NUL byte"
enum { LIMIT_WORDS = 16 };
struct words {
    char *list[LIMIT_WORDS + 1]; /* They point into the line, and NULL follows the last. */
    int count;
    size_t last_len;     /* The length of the last word, which is the only one that may contain NUL bytes. */
    const char *comment; /* the text after the #, or NULL */
};
int count_words(char *const *words); /* NULL follows the last word. */
/* Splits a line in place, with the quotes, backslashes and comments of a shell, and with $'…' at the start of a word.
 * Nothing is expanded. A quote or a backslash that looks like a part of the value is refused, where a shell would drop
 * it. Returns NULL, or a static error message. */
const char *words_split(char *line, struct words *words);

#endif
