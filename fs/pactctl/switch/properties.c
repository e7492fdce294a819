#include "fs/pactctl/switch/properties.h"

#include "proto/base/bytes.h"
#include "proto/base/memory.h"

#define BLANKS   " \t\f"
#define NEWLINES "\r\n"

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

void properties_take_option(char *word, json_t *into)
{
    static const char own[] = "-Dzookeeper.";
    char *value = strstr(word, "-D");
    const char *name = strsep(&value, "=");
    if (value == NULL)
        return;
    if (bytes_begin_with(bytes_of_text(name), own))
        name += strlen(own);
    json_object_set_new_nocheck(into, name, json_string_nocheck(value));
}

void properties_scan_script(const char *text, json_t *into)
{
    char *copy = mem_text(text), *rest = copy;
    for (char *line; (line = strsep(&rest, NEWLINES)) != NULL;)
        for (char *word; (word = strsep(&line, BLANKS "\"'\\")) != NULL && *word != '#';)
            properties_take_option(word, into);
    free(copy);
}
