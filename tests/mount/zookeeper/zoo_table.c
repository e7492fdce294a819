/* Prints the table of ZooKeeper's settings for switch_table.py. A line has a row's fields, separated by tabs. */
#include <stdio.h>

/* The helpers of the tests do not link pactctl's libraries. */
#include "fs/pactctl/switch/zoo_settings.c" /* NOLINT(bugprone-suspicious-include) */

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

int main(void)
{
    static const char *const fates[] = {[FATE_CARRIED] = "carried", [FATE_HARMLESS] = "harmless", [FATE_LOST] = "lost"};
    for (const struct zoo_setting *row = zoo_settings; row < zoo_settings + zoo_setting_count; row++)
        printf("%s\t%s\t%s\t%s\t%s\t%d\n", fates[row->fate], row->names, or_empty(row->reason), or_empty(row->target),
               or_empty(row->neutral), row->is_vital);
    return 0;
}
