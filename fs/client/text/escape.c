#include "fs/client/text/escape.h"

void escape_line(const char *text, char *to, size_t cap)
{
    text_escape(text, "", to, cap);
}

void escape_word(const char *text, char *to, size_t cap)
{
    text_escape(*text ? text : "-", " ", to, cap);
}
