#include "fs/recipes/follow/line.h"

#include <errno.h>

#include "fs/job/message.h"
#include "fs/recipes/base/mounted.h"

static const char *const role_marks[] = {[LINE_PLAIN] = "-", [LINE_READER] = "-read-", [LINE_WRITER] = "-write-"};

bool is_place_name(const char *name)
{
    return is_visible_name(name) && strlen(name) > PLACE_DIGITS && name[PLACE_DIGITS] == '-';
}

/* A mount applies commits in order. So a listing that has the own place has all earlier places that still exist, and
 * the absence of a place implies that its holder's commits are visible. No sync is needed. */
static int list_ahead(struct line *line)
{
    struct name_set places = {0};
    const char *own = basename(line->place.text);
    int error = name_set_list(&places, line->directory, is_place_name);
    if (error == 0 && !name_set_has(&places, own))
        error = ENOENT;
    name_set_clear(&line->ahead);
    for (size_t i = places.count; i-- > 0 && line->ahead.count < line->capacity;) {
        const char *name = name_set_at(&places, i);
        const bool is_writer = bytes_begin_with(bytes_of_text(name + PLACE_DIGITS), role_marks[LINE_WRITER]);
        if (strcmp(name, own) < 0 && (line->role != LINE_READER || is_writer))
            name_set_add(&line->ahead, name);
    }
    name_set_clear(&places);
    return error;
}

static int watch_place(struct line *line, const char *place)
{
    watcher_add(&line->watcher, place, "");
    return lookup_error(place);
}

/* Returns 0 if the own place and those ahead all exist. */
static int watch_ahead(struct line *line)
{
    watcher_begin_look(&line->watcher);
    int error = watch_place(line, line->place.text);
    for (size_t i = 0; i < line->ahead.count && error == 0; i++)
        error = watch_place(line, pathname_join(line->directory, name_set_at(&line->ahead, i)).text);
    watcher_end_look(&line->watcher);
    return error;
}

/* Returns when a new listing is needed. While all watched places exist, the turn cannot have come. */
static void await_departure(struct line *line)
{
    for (int error; (error = watch_ahead(line)) != ENOENT;) {
        watcher_wait(&line->watcher, NO_LIMIT_MS);
        if (error != 0 || line->ahead.count < line->capacity)
            return;
    }
}

int line_wait(struct line *line)
{
    if (require_directory(line->directory) != EXIT_DONE)
        return EXIT_FAILED;
    const struct pathname name = pathname_format("%s%s", role_marks[line->role], unique_name().text);
    int error = place_create_numbered(line->directory, "", name.text, &line->place);
    if (error != 0 && error != ENOENT)
        return fail_on(line->directory, error);
    while (error == 0 || is_outage_errno(error)) {
        error = list_ahead(line);
        if (error == 0 && line->ahead.count < line->capacity)
            return EXIT_DONE;
        if (error == 0 || is_outage_errno(error))
            await_departure(line);
    }
    return fail_as_lost(line->directory);
}

void line_close(struct line *line)
{
    name_set_clear(&line->ahead);
    watcher_close(&line->watcher);
}
