#include "fs/pactctl/commands/log_print.h"

#include <inttypes.h>
#include <stdio.h>

#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

static const char *event_name(enum audit_event event)
{
    static const char *const names[AUDIT_EVENTS] = {[AUDIT_CREATED] = "created",
                                                    [AUDIT_CHANGED] = "changed",
                                                    [AUDIT_ATTRIBUTES] = "attributes",
                                                    [AUDIT_RENAMED] = "renamed",
                                                    [AUDIT_DELETED] = "deleted",
                                                    [AUDIT_LINKED] = "linked",
                                                    [AUDIT_GRANTED] = "granted",
                                                    [AUDIT_REVOKED] = "revoked",
                                                    [AUDIT_REKEYED] = "rekeyed",
                                                    [AUDIT_MEMBERS] = "members",
                                                    [AUDIT_LIMITS] = "limits",
                                                    [AUDIT_INVITED] = "invited",
                                                    [AUDIT_WITHDRAWN] = "withdrawn",
                                                    [AUDIT_JOINED] = "joined",
                                                    [AUDIT_HOST_REVOKED] = "host-revoked",
                                                    [AUDIT_SESSION_ENDED] = "session-ended"};
    return event >= AUDIT_CREATED && event < AUDIT_EVENTS ? names[event] : "unknown";
}

/* Returns an empty text for a client's own request. */
static struct bytes cause_name(enum audit_cause cause)
{
    static const char *const names[AUDIT_CAUSES] = {[CAUSE_REQUEST] = "",
                                                    [CAUSE_TTL] = "ttl",
                                                    [CAUSE_CONTAINER] = "container",
                                                    [CAUSE_SESSION_CLOSED] = "session-closed",
                                                    [CAUSE_SESSION_EXPIRED] = "session-expired",
                                                    [CAUSE_SESSION_ENDED] = "session-ended",
                                                    [CAUSE_REPLICAS] = "replicas"};
    return bytes_of_text(cause < AUDIT_CAUSES ? names[cause] : "unknown");
}

/* The first id of a ZooKeeper client is its address. Returns the address, and removes that id. */
static struct bytes take_address(struct bytes *ids)
{
    static const char scheme[] = "ip:";
    struct bytes id;
    if (!bytes_begin_with(*ids, scheme) || !ids_next(ids, &id))
        return (struct bytes){0};
    return (struct bytes){(const char *)id.at + strlen(scheme), id.len - strlen(scheme)};
}

/* --- text --- */

/* Prints nothing for an empty text. The characters in `also` are escaped like control characters. */
static void print_field(const char *before, struct bytes text, const char *also)
{
    if (text.len == 0)
        return;
    const size_t cap = TEXT_ESCAPED_BYTES * text.len + 1;
    char *plain = mem_copy(text.at, text.len), *escaped = mem_alloc(cap);
    text_escape(plain, also, escaped, cap);
    printf("%s%s", before, escaped);
    free(plain);
    free(escaped);
}

/* Blanks are escaped, so that a file's name or a command cannot pose as another field. */
static void print_word(const char *before, struct bytes text)
{
    print_field(before, text, " ");
}

static void print_author(const struct audit_change *change)
{
    const struct author *author = &change->author;
    struct bytes ids = change->ids, id;
    print_word(" principal=", change->principal);
    print_word(" host=", change->host);
    if (author->pid != 0)
        printf(" uid=%" PRIu32, author->uid);
    if (author->pid != 0 && author->pid != AUTHOR_PID_UNKNOWN)
        printf(" pid=%" PRIu32, author->pid);
    print_word(" command=", bytes_of_text(author->command));
    print_word(" address=", take_address(&ids));
    for (const char *before = " ids="; ids_next(&ids, &id); before = ",")
        print_field(before, id, " ,");
    print_word(" cause=", cause_name(change->cause));
    if (change->is_host_verified)
        printf(" host_verified=yes");
}

void log_print_line(const struct audit_change *change)
{
    char time[TIME_TEXT_BYTES];
    time_text(change->time_ns, time);
    printf("%s 0x%" PRIx64 " %s", time, change->zxid, event_name(change->event));
    print_word(" ", change->subject);
    print_word(" ", change->path);
    print_word(change->exchange ? " <-> " : " -> ", change->to);
    print_field(" ", change->detail, "");
    print_author(change);
    putchar('\n');
}

/* --- JSON --- */

static void add_text(json_t *object, const char *key, struct bytes text)
{
    if (text.len > 0)
        json_object_set_new(object, key, json_text(text.at, text.len));
}

static void add_author(json_t *object, const struct audit_change *change)
{
    const struct author *author = &change->author;
    struct bytes ids = change->ids, id;
    add_text(object, "principal", change->principal);
    add_text(object, "host", change->host);
    if (change->is_host_verified)
        json_object_set_new(object, "host_verified", json_true());
    if (author->pid != 0)
        json_object_set_new(object, "uid", json_integer(author->uid));
    if (author->pid != 0 && author->pid != AUTHOR_PID_UNKNOWN)
        json_object_set_new(object, "pid", json_integer(author->pid));
    add_text(object, "command", bytes_of_text(author->command));
    if (change->session != 0)
        json_object_set_new(object, "session", json_integer((json_int_t)change->session));
    if (ids.len > 0) {
        json_t *list = json_array();
        add_text(object, "address", take_address(&ids));
        while (ids_next(&ids, &id))
            json_array_append_new(list, json_text(id.at, id.len));
        json_object_set_new(object, "ids", list);
    }
    add_text(object, "cause", cause_name(change->cause));
}

void log_print_json(const struct audit_change *change)
{
    char time[TIME_TEXT_BYTES];
    time_text(change->time_ns, time);
    json_t *object = json_pack("{s:s,s:I,s:I,s:s}", "time", time, "time_ns", (json_int_t)change->time_ns, "zxid",
                               (json_int_t)change->zxid, "event", event_name(change->event));
    add_text(object, "path", change->path);
    add_text(object, "to", change->to);
    if (change->exchange)
        json_object_set_new(object, "exchange", json_true());
    if (change->kind != 0)
        json_object_set_new(object, "kind", json_string(kind_name(change->kind)));
    add_text(object, "subject", change->subject);
    add_text(object, "detail", change->detail);
    add_author(object, change);
    json_print(object);
}
