#include "proto/os/help_text.h"

#include <string.h>

enum { COLUMNS = 80 };

/* The bytes that continue a character of UTF-8 take no column. */
static int width_of(const char *from, const char *end)
{
    int width = 0;
    for (; from < end; from++)
        width += ((unsigned char)*from & 0xc0) != 0x80;
    return width;
}

static const char *end_of_word(const char *at, const char *end)
{
    for (int depth = 0; at < end && (*at != ' ' || depth > 0); at++)
        depth += (*at == '[' || *at == '(') - (*at == ']' || *at == ')');
    return at;
}

/* Prints the rest of a line that has reached the column `margin`. Further lines begin at that column too. */
static void print_words(FILE *to, int margin, const char *at, const char *end)
{
    for (int column = margin; at < end;) {
        const char *word = at + strspn(at, " ");
        const char *word_end = end_of_word(word, end);
        if (margin + width_of(word, word_end) > COLUMNS)
            word_end = word + strcspn(word, " \n"); /* No line has room for the whole group. */
        if (column > margin && column + width_of(at, word_end) > COLUMNS) {
            fprintf(to, "\n%*s", margin, "");
            column = margin;
            at = word;
        }
        fprintf(to, "%.*s", (int)(word_end - at), at);
        column += width_of(at, word_end);
        at = word_end;
    }
    fputc('\n', to);
}

static void print_line(FILE *to, int indent, const char *line, const char *end)
{
    const char *words = line + strspn(line, " ");
    const char *gap = memmem(words, (size_t)(end - words), "  ", 2);
    if (gap != NULL)
        words = gap + strspn(gap, " ");
    if (line < end)
        fprintf(to, "%*s%.*s", indent, "", (int)(words - line), line);
    print_words(to, indent + width_of(line, words), words, end);
}

void help_print(FILE *to, int indent, const char *text)
{
    while (*text != '\0') {
        const char *end = strchrnul(text, '\n');
        print_line(to, indent, text, end);
        text = *end == '\n' ? end + 1 : end;
    }
}

void help_print_usage(FILE *to, const char *command, const char *arguments)
{
    fprintf(to, "%s%s", command, *arguments != '\0' ? " " : "");
    print_words(to, width_of(command, strchr(command, '\0')) + 1, arguments, strchr(arguments, '\0'));
}
