#include "fs/pactctl/switch/properties.h"

#include "proto/base/bytes.h"
#include "proto/base/memory.h"

#define BLANKS   " \t\f"
#define NEWLINES "\r\n"
#define QUOTES   "\"'"

/* Writes the character of \uXXXX as UTF-8. */
static void put_unicode(const char *digits, FILE *to)
{
    const int code = (int)strtol((const char[]){digits[0], digits[1], digits[2], digits[3], '\0'}, NULL, 16);
    if (code < 0x80)
        fputc(code, to);
    else if (code < 0x800)
        fprintf(to, "%c%c", 0xc0 | code >> 6, 0x80 | (code & 0x3f));
    else
        fprintf(to, "%c%c%c", 0xe0 | code >> 12, 0x80 | (code >> 6 & 0x3f), 0x80 | (code & 0x3f));
}

/* `at` follows a backslash. Returns the text after the escape. An escaped end of a line continues the line. */
static const char *put_escape(const char *at, FILE *to)
{
    enum { UNICODE_DIGITS = 4 };
    static const char letters[] = "tnrf", meanings[] = "\t\n\r\f";
    if (*at == '\0')
        return at;
    if (*at == '\r' || *at == '\n') {
        at += strncmp(at, "\r\n", 2) == 0 ? 2 : 1;
        return at + strspn(at, BLANKS);
    }
    if (*at == 'u' && strspn(at + 1, "0123456789abcdefABCDEF") >= UNICODE_DIGITS) {
        put_unicode(at + 1, to);
        return at + 1 + UNICODE_DIGITS;
    }
    const char *letter = strchr(letters, *at);
    fputc(letter != NULL ? meanings[letter - letters] : *at, to);
    return at + 1;
}

/* Reads up to one of `ends`, and advances *at. The caller frees the result. */
static char *take_until(const char **at, const char *ends)
{
    char *text;
    size_t len;
    FILE *to = mem_check(open_memstream(&text, &len));
    while (strchr(ends, **at) == NULL) {
        const char next = *(*at)++;
        if (next == '\\')
            *at = put_escape(*at, to);
        else
            fputc(next, to);
    }
    fclose(to);
    while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL)
        text[--len] = '\0';
    return text;
}

void properties_parse(const char *text, json_t *into)
{
    for (const char *at = text; *(at += strspn(at, BLANKS NEWLINES)) != '\0'; at += strcspn(at, NEWLINES)) {
        if (*at == '#' || *at == '!')
            continue;
        char *name = take_until(&at, "=:" BLANKS NEWLINES);
        at += strspn(at, BLANKS);
        at += *at == '=' || *at == ':';
        at += strspn(at, BLANKS);
        char *value = take_until(&at, NEWLINES);
        json_object_set_new_nocheck(into, name, json_string_nocheck(value));
        free(name);
        free(value);
    }
}

/* Takes over `value`. */
static void store_option(const char *word, size_t name_len, json_t *value, json_t *into)
{
    static const char own[] = "-Dzookeeper.";
    char *name = mem_copy(word, name_len);
    json_object_set_new_nocheck(into, bytes_begin_with(bytes_of_text(name), own) ? name + strlen(own) : name, value);
    free(name);
}

void properties_take_option(const char *word, json_t *into)
{
    const size_t name_len = strcspn(word, "=");
    if (word[name_len] == '=')
        store_option(word, name_len, json_string_nocheck(word + name_len + 1), into);
}

static bool ends_word(char next)
{
    return strchr(BLANKS ";)\\", next) != NULL;
}

/* Reads the value at *at, and advances *at. A quote at its beginning either opens the value, or closes the shell's
 * string around an empty value. A value is incomplete if the word goes on behind a quote. */
static json_t *take_shell_value(const char **at)
{
    const char *value = *at, *quote = value + (*value == '\\');
    const bool is_quoted = *quote != '\0' && strchr(QUOTES, *quote) != NULL && !ends_word(quote[1]);
    if (is_quoted)
        value = quote + 1;
    const size_t len =
        is_quoted ? strcspn(value, (const char[]){*quote, '\\', '\0'}) : strcspn(value, BLANKS QUOTES "\\");
    const char *end = value + len;
    *at = end + strspn(end, QUOTES "\\");
    const bool is_complete = (!is_quoted || *end != '\0') && ends_word(**at);
    return is_complete && strcspn(value, "$`") >= len ? json_stringn_nocheck(value, len) : json_null();
}

static void scan_line(const char *line, json_t *into)
{
    for (const char *at = line; *at != '\0';) {
        const bool follows_blank = at == line || strchr(BLANKS, at[-1]) != NULL;
        if (follows_blank && *at == '#')
            return;
        const char *word = at++;
        if (strncmp(word, "-D", 2) != 0 || !(follows_blank || strchr(QUOTES "=(-}", word[-1]) != NULL))
            continue;
        const size_t name_len = strcspn(word, "=" BLANKS QUOTES);
        if (word[name_len] != '=')
            continue;
        at = word + name_len + 1;
        store_option(word, name_len, take_shell_value(&at), into);
    }
}

/* ZooKeeper's scripts give CLIENT_JVMFLAGS only to clients. */
void properties_scan_script(const char *text, json_t *into)
{
    char *copy = mem_text(text), *rest = copy;
    for (const char *line; (line = strsep(&rest, NEWLINES)) != NULL;) {
        const char *for_clients = strstr(line, "CLIENT_JVMFLAGS=");
        if (for_clients == NULL || for_clients > line + strcspn(line, "="))
            scan_line(line, into);
    }
    free(copy);
}
