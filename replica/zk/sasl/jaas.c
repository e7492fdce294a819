/*
 * The grammar, with the comments of C between the tokens:
 *
 *     file    = { NAME "{" { module } "}" ";" }
 *     module  = CLASS FLAG { KEY "=" VALUE } ";"
 */
#include "replica/zk/sasl/jaas.h"

#include "proto/base/bytes.h"
#include "proto/base/memory.h"

#define BLANKS " \t\r\n\f"
#define SIGNS  "{};="

struct scanner {
    const char *at;
    char *to; /* where the next word is stored */
};

static void skip_blanks(struct scanner *scanner)
{
    for (const char *end;;) {
        scanner->at += strspn(scanner->at, BLANKS);
        if (strncmp(scanner->at, "//", 2) == 0)
            scanner->at += strcspn(scanner->at, "\r\n");
        else if (strncmp(scanner->at, "/*", 2) == 0 && (end = strstr(scanner->at + 2, "*/")))
            scanner->at = end + 2;
        else
            return;
    }
}

static bool take_sign(struct scanner *scanner, char sign)
{
    skip_blanks(scanner);
    if (*scanner->at != sign)
        return false;
    scanner->at++;
    return true;
}

/* Reads what follows a backslash. As in Java, an unknown escape stands for its own character. */
static char take_escape(struct scanner *scanner)
{
    static const char letters[] = "abfnrtv", controls[] = "\a\b\f\n\r\t\v";
    const char *letter = strchr(letters, *scanner->at);
    const size_t most = *scanner->at <= '3' ? 3 : 2;
    unsigned code = 0;
    size_t digits = 0;
    for (; digits < most && *scanner->at >= '0' && *scanner->at <= '7'; digits++)
        code = code * 8 + (unsigned)(*scanner->at++ - '0');
    if (digits > 0)
        return (char)code;
    scanner->at++;
    if (letter)
        return controls[letter - letters];
    return scanner->at[-1];
}

/* Returns false if the line ends before the closing quote, or if an escape gives a NUL. */
static bool copy_quoted(struct scanner *scanner)
{
    const char quote = *scanner->at++;
    while (*scanner->at != quote) {
        char next = *scanner->at;
        if (next == '\0' || next == '\n')
            return false;
        scanner->at++;
        if (next == '\\' && *scanner->at != '\0')
            next = take_escape(scanner);
        if (next == '\0')
            return false;
        *scanner->to++ = next;
    }
    scanner->at++;
    return true;
}

/* Returns the next word, with or without quotes, or NULL if something else comes next. */
static const char *take_word(struct scanner *scanner)
{
    const char *word = scanner->to;
    skip_blanks(scanner);
    const size_t len = strcspn(scanner->at, BLANKS SIGNS "\"'/");
    if (len > 0) {
        scanner->to = mempcpy(scanner->to, scanner->at, len);
        scanner->at += len;
    } else if ((*scanner->at != '"' && *scanner->at != '\'') || !copy_quoted(scanner)) {
        return NULL;
    }
    *scanner->to++ = '\0';
    return word;
}

static void keep_option(struct jaas *jaas, const char *key, const char *value)
{
    static const char prefix[] = "user_";
    if (strcmp(key, "keyTab") == 0)
        jaas->keytab = value;
    if (!bytes_begin_with(bytes_of_text(key), prefix))
        return;
    jaas->users = mem_reserve(jaas->users, &jaas->capacity, jaas->count + 1, sizeof *jaas->users);
    jaas->users[jaas->count++] = (struct jaas_user){key + strlen(prefix), value};
}

/* These two return NULL, or what was expected at the scanner's position. The options are ignored if `jaas` is NULL. */
static const char *parse_module(struct scanner *scanner, struct jaas *jaas)
{
    if (!take_word(scanner))
        return "a login module or '}'";
    if (!take_word(scanner))
        return "a flag such as \"required\"";
    while (!take_sign(scanner, ';')) {
        const char *key = take_word(scanner), *value;
        if (!key)
            return "an option or ';'";
        if (!take_sign(scanner, '='))
            return "'='";
        if (!(value = take_word(scanner)))
            return "a value";
        if (jaas)
            keep_option(jaas, key, value);
    }
    return NULL;
}

static const char *parse_section(struct scanner *scanner, struct jaas *jaas)
{
    if (!take_sign(scanner, '{'))
        return "'{'";
    while (!take_sign(scanner, '}')) {
        const char *expected = parse_module(scanner, jaas);
        if (expected)
            return expected;
    }
    return take_sign(scanner, ';') ? NULL : "';'";
}

bool jaas_parse(const char *text, struct jaas *jaas, char *why, size_t why_len)
{
    const size_t bytes = 2 * strlen(text) + 1; /* At worst each character is a word, which gets a NUL. */
    *jaas = (struct jaas){.strings = mem_new(bytes), .strings_bytes = bytes};
    struct scanner scanner = {text, jaas->strings};
    const char *expected = NULL;
    bool found = false;
    for (skip_blanks(&scanner); *scanner.at != '\0'; skip_blanks(&scanner)) {
        const char *name = take_word(&scanner);
        const bool is_server = name && strcmp(name, "Server") == 0;
        found |= is_server;
        expected = name ? parse_section(&scanner, is_server ? jaas : NULL) : "the name of a section";
        if (expected)
            break;
    }
    size_t line = 1;
    for (const char *at = text; at < scanner.at; at++)
        line += *at == '\n';
    if (expected)
        snprintf(why, why_len, "line %zu: expected %s", line, expected);
    else if (!found)
        snprintf(why, why_len, "the file has no section \"Server\"");
    return found && !expected;
}

const char *jaas_password(const struct jaas *jaas, const char *name, size_t name_len)
{
    for (size_t i = jaas->count; i-- > 0;)
        if (bytes_are((struct bytes){name, name_len}, jaas->users[i].name))
            return jaas->users[i].password;
    return NULL;
}

void jaas_free(struct jaas *jaas)
{
    if (jaas->strings)
        explicit_bzero(jaas->strings, jaas->strings_bytes);
    free(jaas->strings);
    free(jaas->users);
    *jaas = (struct jaas){0};
}
