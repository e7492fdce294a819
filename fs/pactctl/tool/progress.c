/* Shows progress on a terminal, in one line that is overwritten. Nothing is shown in a log or a pipe. */
#include <stdio.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/os/clock.h"

enum { SHOW_EVERY_MS = 100 };

void progress_show(struct progress *progress, uint64_t done, uint64_t of)
{
    uint64_t now_ms = clock_boot_ms();
    if (progress->due_ms == 0)
        progress->due_ms = now_ms + progress->after_ms;
    if (now_ms < progress->due_ms || !isatty(STDERR_FILENO))
        return;
    progress->due_ms = now_ms + SHOW_EVERY_MS;
    progress->shown = true;
    fprintf(stderr, "\r%s: %llu", progress->what, (unsigned long long)done);
    if (of > 0)
        fprintf(stderr, " of %llu", (unsigned long long)of);
    fputs("\033[K", stderr);
}

void progress_end(struct progress *progress)
{
    if (progress->shown)
        fputs("\r\033[K", stderr);
    progress->shown = false;
    progress->due_ms = 0;
}
