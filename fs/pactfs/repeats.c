#include "fs/pactfs/repeats.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>

#include "proto/base/bytes.h"
#include "proto/base/memory.h"
#include "proto/os/stderr_line.h"

static struct bytes name_of(const char *option)
{
    return (struct bytes){option, strcspn(option, "=")};
}

/* The values of these options add up, or are meant for other programs. */
static bool may_repeat(struct bytes name)
{
    return bytes_are(name, "keep") || bytes_are(name, "comment") || bytes_are(name, "user") ||
           bytes_begin_with(name, "x-") || bytes_begin_with(name, "X-");
}

static bool is_patience(const char *option)
{
    return !strcmp(option, "bg") || !strcmp(option, "wait");
}

/* Returns whether `option` replaces the value of `earlier`. */
static bool replaces(const char *option, const char *earlier)
{
    const struct bytes name = name_of(option);
    const bool is_same = bytes_equal(name, name_of(earlier)) || (is_patience(option) && is_patience(earlier));
    return is_same && !may_repeat(name) && strcmp(option, earlier) != 0;
}

/* Returns whether `option` asks for the opposite of `flag`. Such a flag holds wherever it stands in the list. */
static bool opposes(const char *option, const char *flag)
{
    static const char *const pairs[][2] = {
        {"rw", "ro"}, {"exec", "noexec"}, {"atime", "noatime"}, {"async", "sync"}, {"symfollow", "nosymfollow"}};
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        if (!strcmp(option, pairs[i][0]) && !strcmp(flag, pairs[i][1]))
            return true;
    return false;
}

void repeats_note(struct repeats *repeats, const char *option)
{
    for (size_t i = 0; i < repeats->count; i++) {
        const char *earlier = repeats->options[i];
        if (replaces(option, earlier) || opposes(earlier, option))
            stderr_log(LOG_WARNING, "pactfs", "-o %s is ignored: only the last one counts, which is %s", earlier,
                       option);
        else if (opposes(option, earlier))
            stderr_log(LOG_WARNING, "pactfs", "-o %s is ignored, because %s is given too", option, earlier);
    }
    repeats->options = mem_reserve(repeats->options, &repeats->capacity, repeats->count + 1, sizeof *repeats->options);
    repeats->options[repeats->count++] = mem_text(option);
}

void repeats_free(struct repeats *repeats)
{
    for (size_t i = 0; i < repeats->count; i++)
        free(repeats->options[i]);
    free(repeats->options);
    *repeats = (struct repeats){0};
}
