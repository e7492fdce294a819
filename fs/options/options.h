/* options.h - the options of pactctl and of the lines of a transaction.
 *
 * Each option has one row. The parser, the errors, the help and the shell's completion all read those rows:
 *
 *     static const struct option_row backup_options[] = {
 *         {"--stale", OPTION_FLAG(parsed.may_be_stale), "accept a replica that has no leader"},
 *         {"--metrics", OPTION_TEXT(parsed.metrics, "FILE", "the name of a file"), "write the outcome to FILE"},
 *         {0},
 *     };
 *
 * A row points to a static variable, which keeps its initial value unless the option is given. The parser uses
 * getopt_long(3), so only one thread at a time may call it. A function that returns `char *` returns NULL, or a refusal
 * that the caller frees. */
#ifndef PACT_OPTIONS_OPTIONS_H
#define PACT_OPTIONS_OPTIONS_H

#include <getopt.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum option_kind {
    OPTION_KIND_FLAG,
    OPTION_KIND_FLAG_OFF,
    OPTION_KIND_TEXT,
    OPTION_KIND_NUMBER,
    OPTION_KIND_DURATION,
    OPTION_KIND_CUSTOM
};

struct option_row {
    const char *names; /* "-n", "--force" or "-s, --servers". A row without names ends a table. */

    /* One of the macros below sets these fields, and `kind`. */
    const char *value_name; /* The value's name in the help, such as "FILE". NULL for a flag. */
    const char *accepts;    /* It completes the error "--metrics takes …". */
    int64_t least, most;
    bool (*parse)(const char *text, void *field);
    void *field;

    const char *help;  /* NULL hides the option from the help, the usage and the completion. */
    const char *usage; /* It replaces "[--name VALUE]" in the usage, and may name later options too. */
    enum option_kind kind;
    bool is_list;          /* The option may be repeated with different values. */
    bool precedes_operand; /* If only one word follows, that word is an operand even if it begins with a dash. */
    /* The last row may continue the table with another. If that row has `help`, the text stands for the other table. */
    const struct option_row *more;
};

/* The build fails if the variable has another type. NOLINTNEXTLINE(bugprone-macro-parentheses) */
#define OPTION_FIELD(variable, pointer)   .field = _Generic(&(variable), pointer : &(variable))
#define OPTION_VALUE(of_kind, name, text) .kind = (of_kind), .value_name = (name), .accepts = (text)

#define OPTION_FLAG(variable)     .kind = OPTION_KIND_FLAG, OPTION_FIELD(variable, bool *)
#define OPTION_FLAG_OFF(variable) .kind = OPTION_KIND_FLAG_OFF, OPTION_FIELD(variable, bool *)
/* The variable borrows from the words. */
#define OPTION_TEXT(variable, name, accepts)                                                                           \
    OPTION_VALUE(OPTION_KIND_TEXT, name, accepts), OPTION_FIELD(variable, const char **)
#define OPTION_NUMBER(variable, from, to, name, accepts)                                                               \
    OPTION_VALUE(OPTION_KIND_NUMBER, name, accepts), .least = (from), .most = (to), OPTION_FIELD(variable, int64_t *)
/* The variable gets milliseconds, and never 0. */
#define OPTION_DURATION(variable, name, accepts)                                                                       \
    OPTION_VALUE(OPTION_KIND_DURATION, name, accepts), OPTION_FIELD(variable, uint64_t *)
/* `function` gets the value and the variable's address, and returns false for a wrong value. */
#define OPTION_CUSTOM(variable, function, name, accepts)                                                               \
    OPTION_VALUE(OPTION_KIND_CUSTOM, name, accepts), .parse = (function), .field = &(variable)

/* Accepts only the digits of a number from 0 to INT64_MAX. */
bool parse_number(const char *text, int64_t *number);

/* --- rows --- */

/* Returns this row, or the row with which its table continues, or NULL at the end. `row` may be NULL. */
const struct option_row *option_at(const struct option_row *row);
/* Returns '\0' if the option has no letter. */
char option_letter(const struct option_row *row);
/* Returns the long name with its dashes, or NULL. */
const char *option_long_name(const struct option_row *row);
/* Returns the first row whose long name begins with the word, up to any "=". Returns NULL if there is none. */
const struct option_row *option_find_long(const struct option_row *rows, const char *word);

/* --- parsing --- */

enum { OPTIONS_MAX = 48 }; /* in one parser */

/* Initialise it to {0}. */
struct option_parser {
    const struct option_row *rows[OPTIONS_MAX];
    size_t count;
    /* The last option that was read: */
    const char *word;
    const struct option_row *row; /* NULL if the option is unknown */
};

enum option_result {
    OPTION_END,    /* An operand, "--" or the end has come. `optind` is the index of the first operand. */
    OPTION_FOUND,  /* `optarg` is the value, or NULL for a flag. */
    OPTION_REFUSED /* The option is unknown or ambiguous, its value is missing, or a flag has a value. */
};

/* Adds a table, which may be NULL. Of two rows with the same letter or the same names, the earlier one counts. */
void option_parser_add(struct option_parser *parser, const struct option_row *rows);
/* Reads the next option, and stores nothing. words[0] is skipped. Set `optind` to 0 before the first call. */
enum option_result option_read(struct option_parser *parser, int count, char **words);
/* Stores a value in the row's variable. Returns false for a wrong value. A flag ignores `value`. */
bool option_store(const struct option_row *row, const char *value);
/* Explains OPTION_REFUSED. Never returns NULL. `command` begins the text, unless it is NULL. */
char *option_refusal(const struct option_parser *parser, const char *command);
/* Stores the options that follow the command's name in words[0]. `optind` is the index of the first operand then. */
char *options_parse(struct option_parser *parser, int count, char **words);

#endif
