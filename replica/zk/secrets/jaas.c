/*
 * The grammar, with the comments of C between the tokens:
 *
 *     file    = { NAME "{" { module } "}" ";" }
 *     module  = CLASS FLAG { KEY "=" VALUE } ";"
 */
#include "replica/zk/secrets/jaas.h"

#include <strings.h>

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

/* An octal escape is the number of a character, and the text is in UTF-8. */
static void copy_character(struct scanner *scanner, char next, bool is_octal)
{
    const unsigned code = (unsigned char)next;
    if (is_octal && code >= 0x80) {
        *scanner->to++ = (char)(0xc0 | code >> 6);
        next = (char)(0x80 | (code & 0x3f));
    }
    *scanner->to++ = next;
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
        const bool is_octal = next == '\\' && *scanner->at >= '0' && *scanner->at <= '7';
        if (next == '\\' && *scanner->at != '\0')
            next = take_escape(scanner);
        if (next == '\0')
            return false;
        copy_character(scanner, next, is_octal);
    }
    scanner->at++;
    return true;
}

/* Returns the next word, with or without quotes, or NULL if something else comes next. */
static char *take_word(struct scanner *scanner)
{
    char *word = scanner->to;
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

/*
 * Does in place what Java does to a value, where "${/}" is a slash, and "${{...}}" and an unclosed "${" are plain text.
 * Returns false if the value refers to a property, which only the Java process knows.
 */
static bool expand_value(char *value)
{
    for (char *at = value, *end; (at = strstr(at, "${")) && (end = strstr(at, at[2] == '{' ? "}}" : "}"));) {
        if (at[2] == '{') {
            at = end + 2;
        } else if (strncmp(at, "${/}", 4) == 0) {
            *at++ = '/';
            memmove(at, end + 1, strlen(end + 1) + 1);
        } else {
            return false;
        }
    }
    return true;
}

static bool is_control_flag(const char *word)
{
    return word && (strcasecmp(word, "required") == 0 || strcasecmp(word, "requisite") == 0 ||
                    strcasecmp(word, "sufficient") == 0 || strcasecmp(word, "optional") == 0);
}

/* The options for Kerberos in one login module. Each is NULL if it is missing. */
struct module {
    const char *keytab, *principal, *uses_keytab;
};

/* The functions below return NULL, or what is wrong at the scanner's position. Options are ignored if `jaas` is NULL.
 */

static const char *keep_option(struct jaas *jaas, struct module *module, const char *key, char *value)
{
    static const char prefix[] = "user_";
    if (strcmp(key, "keyTab") == 0) {
        module->keytab = value;
    } else if (strcmp(key, "principal") == 0) {
        module->principal = value;
    } else if (strcmp(key, "useKeyTab") == 0) {
        module->uses_keytab = value;
    } else if (bytes_begin_with(bytes_of_text(key), prefix)) {
        jaas->users = mem_reserve(jaas->users, &jaas->capacity, jaas->count + 1, sizeof *jaas->users);
        jaas->users[jaas->count++] = (struct jaas_user){key + strlen(prefix), value};
    } else {
        return NULL;
    }
    return expand_value(value)
               ? NULL
               : "${...} refers to a property of Java, which pactd does not have: write the value itself";
}

static const char *keep_keytab(struct jaas *jaas, const struct module *module)
{
    if (!module->keytab)
        return NULL;
    if (module->uses_keytab && strcasecmp(module->uses_keytab, "true") != 0)
        return "the module has a keyTab, but useKeyTab is not true";
    if (jaas->keytab)
        return "a second module has a keyTab: put all keys into one keytab, and write principal=\"*\"";
    jaas->keytab = module->keytab;
    jaas->principal = module->principal && strcmp(module->principal, "*") != 0 ? module->principal : NULL;
    return NULL;
}

static const char *parse_module(struct scanner *scanner, struct jaas *jaas)
{
    struct module module = {0};
    const char *class_name = take_word(scanner);
    if (!class_name)
        return "expected a login module or '}'";
    if (!is_control_flag(take_word(scanner)))
        return "expected a flag such as \"required\"";
    while (!take_sign(scanner, ';')) {
        const char *key = take_word(scanner);
        if (!key)
            return "expected an option or ';'";
        if (!take_sign(scanner, '='))
            return "expected '='";
        char *value = take_word(scanner);
        const char *wrong = !value ? "expected a value" : jaas ? keep_option(jaas, &module, key, value) : NULL;
        if (wrong)
            return wrong;
    }
    if (!jaas)
        return NULL;
    jaas->has_kerberos |= module.keytab || strstr(class_name, "Krb5");
    return keep_keytab(jaas, &module);
}

static const char *parse_section(struct scanner *scanner, struct jaas *jaas)
{
    if (!take_sign(scanner, '{'))
        return "expected '{'";
    while (!take_sign(scanner, '}')) {
        const char *wrong = parse_module(scanner, jaas);
        if (wrong)
            return wrong;
    }
    return take_sign(scanner, ';') ? NULL : "expected ';'";
}

bool jaas_parse(const char *text, struct jaas *jaas, char *why, size_t why_len)
{
    const size_t bytes = 2 * strlen(text) + 1; /* At worst each character is a word, which gets a NUL. */
    *jaas = (struct jaas){.strings = mem_new(bytes), .strings_bytes = bytes};
    struct scanner scanner = {text, jaas->strings};
    const char *wrong = NULL;
    bool found = false;
    for (skip_blanks(&scanner); *scanner.at != '\0'; skip_blanks(&scanner)) {
        const char *name = take_word(&scanner);
        const bool is_server = name && strcmp(name, "Server") == 0;
        if (is_server && found)
            wrong = "the file has a second section \"Server\"";
        else
            wrong = name ? parse_section(&scanner, is_server ? jaas : NULL) : "expected the name of a section";
        if (wrong)
            break;
        found |= is_server;
    }
    size_t line = 1;
    for (const char *at = text; at < scanner.at; at++)
        line += *at == '\n';
    if (wrong)
        snprintf(why, why_len, "line %zu: %s", line, wrong);
    else if (!found)
        snprintf(why, why_len, "the file has no section \"Server\"");
    jaas->lacks_section = !found && !wrong;
    return found && !wrong;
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
