#include "replica/runtime/http/html.h"

#include <inttypes.h>
#include <string.h>

#include "proto/base/text.h"

/* Returns whether the character is a control, a direction mark, or has no width. */
static bool is_unseen(uint32_t character)
{
    static const struct {
        uint32_t first, last;
    } unseen[] = {{0, 0x1f},        {0x7f, 0x9f},     {0xad, 0xad},     {0x61c, 0x61c},   {0x200b, 0x200f},
                  {0x2028, 0x202e}, {0x2060, 0x206f}, {0xfeff, 0xfeff}, {0xfff9, 0xfffb}, {0xe0000, 0xe0fff}};
    for (size_t i = 0; i < sizeof unseen / sizeof *unseen; i++)
        if (character >= unseen[i].first && character <= unseen[i].last)
            return true;
    return false;
}

static void print_character(FILE *to, const uint8_t *at, size_t len, bool as_bytes)
{
    if (as_bytes)
        for (size_t i = 0; i < len; i++)
            fprintf(to, "\\%03o", at[i]);
    else if (len == 1 && strchr("<>&\"'", *at))
        fprintf(to, "&#%d;", *at);
    else
        fwrite(at, 1, len, to);
}

void html_print(FILE *to, struct bytes text, size_t most)
{
    const uint8_t *at = text.at;
    for (size_t done = 0; done < text.len;) {
        uint32_t character = 0;
        const size_t len = text_character(at + done, text.len - done, &character), step = len == 0 ? 1 : len;
        if (done + step > most) {
            fputs("\u2026", to);
            return;
        }
        print_character(to, at + done, step, len == 0 || character == '\\' || is_unseen(character));
        done += step;
    }
}

void html_print_count(FILE *to, uint64_t count)
{
    if (count < 1000) {
        fprintf(to, "%" PRIu64, count);
        return;
    }
    html_print_count(to, count / 1000);
    fprintf(to, ",%03" PRIu64, count % 1000);
}

void html_print_bytes(FILE *to, uint64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    double size = (double)bytes / 1024;
    size_t unit = 0;
    for (; size >= 1024 && unit + 1 < sizeof units / sizeof *units; unit++)
        size /= 1024;
    if (bytes < 1024)
        fprintf(to, "%" PRIu64 " bytes", bytes);
    else
        fprintf(to, "%.1f %s", size, units[unit]);
}

void html_print_time(FILE *to, uint64_t seconds)
{
    static const struct {
        uint64_t from, seconds;
        const char *unit;
    } steps[] = {{48 * 3600, 24 * 3600, "days"}, {120 * 60, 3600, "h"}, {120, 60, "min"}, {0, 1, "s"}};
    size_t i = 0;
    while (seconds < steps[i].from)
        i++;
    fprintf(to, "%" PRIu64 " %s", seconds / steps[i].seconds, steps[i].unit);
}
