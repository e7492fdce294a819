/* The grammar is that of EnvironmentFile= in systemd.exec(5). libsystemd does not export its parser. */
#include "fs/pactctl/tool/unit_variable.h"

#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

#define BLANKS   " \t"
#define NEWLINES "\n\r"

struct variable {
    const char *name;
    char *value;       /* The last one, or NULL. */
    const char *wrong; /* What is wrong with the first faulty line, or NULL. */
    unsigned line;
};

/* --- values --- */

/* `at` follows the opening quote. Returns the text after the closing one. */
static const char *put_quoted(const char *at, char quote, char **to)
{
    while (*at != '\0' && *at != quote) {
        const bool is_escaped = quote == '"' && *at == '\\' && strchr("\"\\`$\n", at[1]) != NULL;
        at += is_escaped;
        if (!is_escaped || (*at != '\n' && *at != '\0'))
            *(*to)++ = *at;
        at += *at != '\0';
    }
    return at + (*at != '\0');
}

/* `at` follows the equals sign, and `value` has room for the rest of the file. Returns the end of the value's last
 * line. Quotes count only before the first character that has none. */
static const char *take_value(const char *at, char *value, bool *has_comment)
{
    char *to = value;
    while (*(at += strspn(at, BLANKS)) == '"' || *at == '\'')
        at = put_quoted(at + 1, *at, &to);
    char *end = to;
    while (strchr(NEWLINES, *at) == NULL) {
        const bool is_escaped = *at == '\\';
        *has_comment |= (*at == '#' || *at == ';') && strchr(BLANKS "\"'", at[-1]) != NULL;
        at += is_escaped;
        if (strchr(NEWLINES, *at) == NULL)
            *to++ = *at;
        if (is_escaped || strchr(BLANKS, *at) == NULL)
            end = to;
        at += *at != '\0';
    }
    *end = '\0';
    return at;
}

static bool is_utf8(const char *text)
{
    uint32_t character;
    for (size_t left = strlen(text), len; left > 0; text += len, left -= len)
        if ((len = text_character((const uint8_t *)text, left, &character)) == 0)
            return false;
    return true;
}

/* --- lines --- */

/* Returns whether the line begins with the name in any spelling, or has it after a mark or a word such as `export`. */
static bool resembles(const char *line, const char *name)
{
    char *head = mem_copy(line, strcspn(line, "=:" NEWLINES));
    for (char *at = head; *at != '\0'; at++)
        if (*at == '-' || *at == ' ')
            *at = '_';
    const char *found = strcasestr(head, name), *after = found != NULL ? found + strlen(name) : "";
    const bool is_alike = found != NULL && (*after == '\0' || line[after - head] == ' ' || *after == '\t') &&
                          (found == head || line[found - head - 1] != '_');
    free(head);
    return is_alike;
}

/* Reads the assignment that begins at *at, and advances *at to its end. Returns what is wrong, or NULL. */
static const char *take_assignment(const char **at, char *room, struct variable *variable)
{
    const char *line = *at, *equals = line + 1 + strcspn(line + 1, "=" NEWLINES);
    const size_t name_len = strlen(variable->name);
    bool has_comment = false;
    *room = '\0';
    *at = *equals == '=' ? take_value(equals + 1, room, &has_comment) : equals;
    if (!is_utf8(room))
        return "systemd ignores the whole file, because this value is not UTF-8";
    if (*equals == '=' && strncmp(line, variable->name, name_len) == 0 &&
        line + name_len + strspn(line + name_len, BLANKS) == equals) {
        free(variable->value);
        variable->value = mem_text(room);
        return has_comment ? "systemd takes the comment for a part of the value; give it a line of its own" : NULL;
    }
    if (!resembles(line, variable->name))
        return NULL;
    return (uint8_t)*line >= 0x80 ? "systemd ignores a line with a byte-order mark or a special blank before the name"
                                  : "systemd ignores this line; write NAME=VALUE, with the name in capitals";
}

static unsigned line_number(const char *text, const char *at)
{
    unsigned number = 1;
    for (; text < at; text++)
        number += *text == '\n';
    return number;
}

static void scan(const char *text, struct variable *variable)
{
    char *room = mem_alloc(strlen(text) + 1);
    for (const char *at = text; *(at += strspn(at, BLANKS NEWLINES)) != '\0';) {
        const char *line = at, *wrong = NULL;
        if (*at != '#' && *at != ';') {
            wrong = take_assignment(&at, room, variable);
        } else {
            at += strcspn(at, NEWLINES);
            if (at[-1] == '\\' && *at == '\n' && at[1] != '#' && resembles(at + 1, variable->name))
                wrong = "systemd before 254 continues this comment on the next line; remove the backslash";
        }
        if (wrong != NULL && variable->wrong == NULL) {
            variable->wrong = wrong;
            variable->line = line_number(text, line);
        }
    }
    free(room);
}

/* --- files --- */

/* Returns false, with the reason in `text`, if the caller may read the file but it is no text. */
static bool load_variable(const char *path, struct variable *variable, char text[PATH_MAX])
{
    char *content = read_config_file(path, text, PATH_MAX);
    if (content == NULL)
        return access(path, R_OK) != 0;
    scan(content, variable);
    free(content);
    return true;
}

bool unit_variable_read(const char *config_dir, const char *file, const char *name, char *to, size_t cap)
{
    char text[PATH_MAX], *path = mem_format("%s/%s", config_dir, file);
    struct variable variable = {.name = name};
    load_variable(path, &variable, text);
    const bool is_set = variable.value != NULL && *variable.value != '\0' && strlen(variable.value) < cap;
    if (is_set)
        snprintf(to, cap, "%s", variable.value);
    free(variable.value);
    free(path);
    return is_set;
}

int unit_variable_check(const char *config_dir, const char *file, const char *name)
{
    char text[PATH_MAX], *path = mem_format("%s/%s", config_dir, file);
    struct variable variable = {.name = name};
    struct stat stat_of;
    int code = EXIT_DONE;
    if (stat(path, &stat_of) == 0 && S_ISREG(stat_of.st_mode) && !load_variable(path, &variable, text))
        code = usage("%s", text);
    else if (variable.wrong != NULL)
        code = usage("%s:%u: %s", path, variable.line, variable.wrong);
    free(variable.value);
    free(path);
    return code;
}
