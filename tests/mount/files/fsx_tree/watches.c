/* Watches of single files and of one directory, and the events that they are owed. */
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "tests/mount/files/fsx/journal.h"
#include "tests/mount/files/fsx_tree/calls.h"
#include "tests/mount/files/fsx_tree/hosts.h"

enum { WATCHES_EACH = 4, EVENT_BYTES = 4096 };
enum { GONE = IN_ATTRIB | IN_DELETE_SELF | IN_MOVE_SELF }; /* one of these tells that a name has gone */

struct watch {
    const struct file *file; /* NULL: the slot is free */
    int descriptor, name;    /* the name that the file had when the watch began */
    uint32_t owed, heard;    /* since the last do_listen */
    uint32_t owed_in_grant;  /* owed too, unless the file leaves the team's grant */
    bool gone;               /* the file has lost its last visible name */
};

static struct listener {
    bool hears;
    int fd, inbox;
    long blinks, inbox_events; /* Each blink owes IN_CREATE and then IN_DELETE. */
    struct watch watches[WATCHES_EACH];
} listeners[HOSTS];

void watches_begin(int host)
{
    struct listener *listener = &listeners[host];
    listener->hears = true;
    listener->fd = inotify_init1(IN_NONBLOCK);
    listener->inbox =
        inotify_add_watch(listener->fd, host_path(host, "team/inbox-%s", host_name(host)).text, IN_CREATE | IN_DELETE);
    expect("inotify_add_watch", 1, listener->inbox < 0 ? -1 : 1);
}

static struct watch *watch_of(struct listener *listener, const struct file *file)
{
    for (struct watch *watch = listener->watches; watch < listener->watches + WATCHES_EACH; watch++)
        if (watch->file == file)
            return watch;
    return NULL;
}

void do_watch(int host)
{
    struct listener *listener = &listeners[host];
    struct watch *watch = watch_of(listener, NULL);
    const int name = some_used_name(host);
    if (!listener->hears || !watch || name < 0 || watch_of(listener, model_file(host, name)))
        return;
    host_sync(host);
    const int descriptor =
        inotify_add_watch(listener->fd, name_path(host, name, "").text, IN_MODIFY | IN_CLOSE_WRITE | GONE);
    tell("%s: watch f%d as %d", host_name(host), name, descriptor);
    expect("inotify_add_watch", 1, descriptor < 0 ? -1 : 1);
    *watch = (struct watch){.file = model_file(host, name), .descriptor = descriptor, .name = name};
}

void do_blink(int host)
{
    struct listener *listener = &listeners[!host];
    if (!listener->hears)
        return;
    const struct path path = host_path(host, "team/inbox-%s/%ld", host_name(!host), listener->blinks);
    tell("%s: blink %ld", host_name(host), listener->blinks++);
    const int fd = open(path.text, O_WRONLY | O_CREAT | O_EXCL, 0644);
    expect("open", 1, fd < 0 ? -1 : 1);
    write_some(fd, (struct content){0});
    expect("close", 0, close(fd));
    expect("unlink", 0, unlink(path.text));
    model_change();
    model_changed(host);
}

void watches_owe(const struct file *file, uint32_t mask)
{
    for (int host = 0; host < HOSTS; host++) {
        struct watch *watch = watch_of(&listeners[host], file);
        if (watch)
            watch->owed |= mask;
    }
}

void watches_owe_late_close(const struct file *file)
{
    struct watch *local = watch_of(&listeners[TEAM], file), *remote = watch_of(&listeners[FULL], file);
    if (local)
        local->owed |= IN_CLOSE_WRITE;
    if (remote)
        remote->owed_in_grant = IN_CLOSE_WRITE;
}

void watches_review(void)
{
    for (int host = 0; host < HOSTS; host++)
        for (struct watch *watch = listeners[host].watches; watch < listeners[host].watches + WATCHES_EACH; watch++) {
            watch->gone |= watch->file && !model_is_visible(host, watch->file);
            if (watch->file && !model_is_visible(TEAM, watch->file))
                watch->owed_in_grant = 0;
        }
}

/* --- listening --- */

static void take_event(struct listener *listener, const struct inotify_event *event)
{
    if (event->wd == listener->inbox) {
        expect("the name of the inbox's next event", listener->inbox_events / 2, strtol(event->name, NULL, 10));
        expect("the kind of the inbox's next event", listener->inbox_events % 2 ? IN_DELETE : IN_CREATE, event->mask);
        listener->inbox_events++;
    }
    for (struct watch *watch = listener->watches; watch < listener->watches + WATCHES_EACH; watch++)
        if (watch->file && watch->descriptor == event->wd)
            watch->heard |= event->mask;
}

/* Returns false if no event has come in this time. */
static bool take_events(struct listener *listener, int wait_ms)
{
    static _Alignas(struct inotify_event) char events[EVENT_BYTES];
    poll(&(struct pollfd){.fd = listener->fd, .events = POLLIN}, 1, wait_ms);
    const ssize_t len = read(listener->fd, events, sizeof events);
    for (ssize_t at = 0; at < len;) {
        const struct inotify_event *event = (const struct inotify_event *)(events + at);
        take_event(listener, event);
        at += (ssize_t)(sizeof *event + event->len);
    }
    return len > 0;
}

/* A change need not be announced if the file has gone before its event is raised. */
static bool is_paid(const struct watch *watch)
{
    return watch->gone ? (watch->heard & GONE) != 0 : (watch->heard & watch->owed) == watch->owed;
}

static void settle_watch(struct listener *listener, struct watch *watch)
{
    tell("watch %d, of what was f%d%s", watch->descriptor, watch->name, watch->gone ? " and has gone" : "");
    watch->owed |= watch->owed_in_grant;
    while (!is_paid(watch))
        if (!take_events(listener, patience_ms()))
            fault("the watch's events", watch->gone ? GONE : watch->owed, watch->heard);
    if (!watch->gone)
        expect("the end of a watch whose file has a name", 0, watch->heard & (IN_DELETE_SELF | IN_IGNORED));
    watch->owed = watch->owed_in_grant = watch->heard = 0;
    if (watch->gone) {
        inotify_rm_watch(listener->fd, watch->descriptor);
        watch->file = NULL;
    }
}

void do_listen(int host)
{
    struct listener *listener = &listeners[host];
    if (!listener->hears)
        return;
    tell("%s: listen", host_name(host));
    while (take_events(listener, 0))
        continue;
    while (listener->inbox_events < 2 * listener->blinks)
        if (!take_events(listener, patience_ms()))
            fault("the number of the inbox's events", 2 * listener->blinks, listener->inbox_events);
    for (struct watch *watch = listener->watches; watch < listener->watches + WATCHES_EACH; watch++)
        if (watch->file)
            settle_watch(listener, watch);
}
