#include "fs/recipes/follow/writers.h"

#include "proto/base/hash_table.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"

/* On the writer's host, a commit's IN_MODIFY can follow the close. */
enum { LATE_MODIFY_MS = 100 };

enum write_state { WRITE_NONE, WRITE_OPEN, WRITE_CLOSED };

struct write_record {
    enum write_state state;
    uint64_t since_ms, last_ms; /* The first and the last event in this state. */
};

struct written_name {
    struct write_record record;
    UT_hash_handle hh;
    char name[];
};

static struct write_record remove_written_name(struct writers *writers, const char *name)
{
    struct written_name *written;
    HASH_FIND_STR(writers->names, name, written);
    if (written == NULL)
        return (struct write_record){0};
    const struct write_record record = written->record;
    HASH_DEL(writers->names, written);
    free(written);
    return record;
}

static enum write_state state_after(const struct writers *writers, const struct inotify_event *event,
                                    struct write_record before, uint64_t earliest_ms)
{
    if (event->mask & (IN_DELETE | IN_MOVED_FROM))
        return WRITE_NONE;
    if (event->mask & IN_CLOSE_WRITE)
        return WRITE_CLOSED;
    if (event->mask & IN_MOVED_TO)
        return event->cookie == writers->open_cookie ? WRITE_OPEN : WRITE_CLOSED;
    return before.state == WRITE_CLOSED && earliest_ms < before.last_ms + LATE_MODIFY_MS ? WRITE_NONE : WRITE_OPEN;
}

void writers_note(struct writers *writers, const struct inotify_event *event, uint64_t earliest_ms, uint64_t now_ms)
{
    if (event->len == 0 || (event->mask & IN_ISDIR))
        return;
    const struct write_record before = remove_written_name(writers, event->name);
    const enum write_state state = state_after(writers, event, before, earliest_ms);
    if ((event->mask & IN_MOVED_FROM) && before.state == WRITE_OPEN)
        writers->open_cookie = event->cookie;
    if (state == WRITE_NONE)
        return;
    const bool continues = state == before.state && now_ms < before.last_ms + RECIPE_WRITE_MAX_MS;
    struct written_name *written = mem_new(sizeof *written + event->len);
    written->record = (struct write_record){state, continues ? before.since_ms : now_ms, now_ms};
    memcpy(written->name, event->name, event->len);
    HASH_ADD_STR(writers->names, name, written);
    if (HASH_COUNT(writers->names) > LIMIT_RECIPE_WRITERS)
        remove_written_name(writers, writers->names->name);
}

bool writers_have(const struct writers *writers, const char *name, bool is_empty, uint64_t now_ms)
{
    struct written_name *written;
    HASH_FIND_STR(writers->names, name, written);
    if (written == NULL || written->record.state != WRITE_OPEN)
        return false;
    return now_ms < written->record.since_ms + RECIPE_WRITE_MAX_MS &&
           (is_empty || now_ms < written->record.last_ms + RECIPE_WRITE_PAUSE_MS);
}

void writers_clear(struct writers *writers)
{
    struct written_name *written = writers->names;
    HASH_CLEAR(hh, writers->names);
    for (struct written_name *next; written != NULL; written = next) {
        next = written->hh.next;
        free(written);
    }
}
