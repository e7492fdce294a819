#include <string.h>
#include <time.h>

#include "fs/client/text/moment.h"
#include "fs/pactctl/tool/pactctl.h"

int check_path(const char *path)
{
    return usage_if(path_refusal(path));
}

char **command_behind(char **words)
{
    if (words[0] == NULL)
        return NULL;
    words += words[1] != NULL && strcmp(words[1], "--") == 0 ? 2 : 1;
    return *words != NULL ? words : NULL;
}

const char *operand_after(const char *keyword, char **words)
{
    char **rest = command_behind(words);
    return rest != NULL && rest[1] == NULL && strcmp(words[0], keyword) == 0 ? rest[0] : NULL;
}

/* --- when --- */

int parse_moment(const char *text, struct moment *moment)
{
    const int code = moment_parse(text, moment);
    if (code == ERR_TOO_LATE)
        return fail("%s is in the future", text);
    if (code != ERR_OK && moment_is_decimal(text))
        return usage(
            "%s is not a zxid or a time: write seconds since 1970 as @%s, a date as 2026-12-24, and an age as -10m",
            text, text);
    return code == ERR_OK ? EXIT_DONE
                          : usage("not a zxid or a time, such as -10m or 2026-12-24T18:00 (with an offset such as "
                                  "+01:00 while summer time changes): %s",
                                  text);
}

/* The zxid before a change must not be 0, which would mean now. */
bool parse_change_zxid(const char *text, void *zxid)
{
    struct moment moment;
    const bool is_zxid = moment_parse(text, &moment) == ERR_OK && moment.zxid > 1;
    *(uint64_t *)zxid = moment.zxid;
    return is_zxid;
}

void time_text(int64_t ns, char text[TIME_TEXT_BYTES])
{
    time_t seconds = (time_t)(ns / 1000000000);
    struct tm tm;
    strftime(text, TIME_TEXT_BYTES, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &tm));
}
