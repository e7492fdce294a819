#include "proto/os/mountinfo.h"

#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

bool mountinfo_open(struct mountinfo *table, pid_t pid)
{
    char path[64] = "/proc/self/mountinfo";
    if (pid)
        snprintf(path, sizeof path, "/proc/%d/mountinfo", pid);
    *table = (struct mountinfo){.file = fopen(path, "re")};
    return table->file;
}

void mountinfo_close(struct mountinfo *table)
{
    if (table->file)
        fclose(table->file);
    free(table->text);
    *table = (struct mountinfo){0};
}

/* The kernel writes blank, tab, newline and backslash as \ooo. */
static void unescape_octal(char *text)
{
    char *to = text;
    while (*text) {
        unsigned octal;
        if (*text == '\\' && sscanf(text + 1, "%3o", &octal) == 1) {
            *to++ = (char)octal;
            text += 4;
        } else {
            *to++ = *text++;
        }
    }
    *to = 0;
}

/* A line begins with "36 35 98:0 /root /mountpoint". After " - " come the type and the source. */
static bool parse_mount(struct mountinfo *table)
{
    unsigned major_number, minor_number;
    char *save = NULL;
    int at = 0;
    if (sscanf(table->text, "%lld %lld %u:%u %n", &table->id, &table->parent, &major_number, &minor_number, &at) < 4)
        return false;
    table->device = makedev(major_number, minor_number);
    table->root = strtok_r(table->text + at, " ", &save);
    table->point = strtok_r(NULL, " ", &save);
    char *type = table->point ? strstr(save, " - ") : NULL;
    char *source = type ? strchr(type + strlen(" - "), ' ') : NULL;
    if (!table->root || !source)
        return false;
    *source = 0;
    table->type = type + strlen(" - ");
    table->source = source + 1;
    const char *owner = strstr(table->source + strcspn(table->source, " "), ",user_id=");
    table->owner = owner ? (uid_t)strtoul(owner + strlen(",user_id="), NULL, 10) : 0;
    table->source[strcspn(table->source, " ")] = 0;
    unescape_octal(table->source);
    unescape_octal(table->root);
    unescape_octal(table->point);
    return true;
}

bool mountinfo_next(struct mountinfo *table)
{
    while (table->file && getline(&table->text, &table->room, table->file) > 0)
        if (parse_mount(table))
            return true;
    return false;
}

enum mounted mountinfo_top(const char *point)
{
    struct mountinfo table;
    enum mounted top = MOUNTED_NOTHING;
    mountinfo_open(&table, 0);
    while (mountinfo_next(&table))
        if (strcmp(table.point, point) == 0) /* The last one is on top. */
            top = strcmp(table.source, MOUNT_PLACEHOLDER) == 0 ? MOUNTED_PLACEHOLDER
                  : strcmp(table.type, MOUNT_TYPE) == 0        ? MOUNTED_PACTFS
                                                               : MOUNTED_OTHER;
    mountinfo_close(&table);
    return top;
}
