#include "proto/os/heap_gaps.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SMALL_GAP_BYTES = 4096, LARGE_GAP_BYTES = 65536 };

static uint64_t number_after(const char *line, const char *label)
{
    const char *found = strstr(line, label);
    return found == NULL ? 0 : strtoull(found + strlen(label), NULL, 10);
}

/* A list of gaps has a line like <size from="8193" to="8689" total="16882" count="2"/>. Other lines have no total. */
static void count_list(struct heap_gaps *gaps, const char *line)
{
    const uint64_t bytes = number_after(line, " total=\""), count = number_after(line, " count=\"");
    if (count == 0 || bytes / count < SMALL_GAP_BYTES)
        return;
    if (bytes / count >= LARGE_GAP_BYTES) {
        gaps->large_bytes += bytes;
    } else {
        gaps->small_bytes += bytes;
        gaps->small_count += count;
    }
}

struct heap_gaps heap_gaps_count(void)
{
    struct heap_gaps gaps = {0};
    char *text = NULL;
    size_t len;
    FILE *stream = open_memstream(&text, &len);
    if (stream == NULL)
        return gaps;
    malloc_info(0, stream);
    if (fclose(stream) == 0)
        for (char *rest = text; rest != NULL;)
            count_list(&gaps, strsep(&rest, "\n"));
    free(text);
    return gaps;
}
