#include "replica/runtime/ensemble/saved_members.h"

#include <assert.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/memory.h"
#include "proto/os/draft_file.h"
#include "proto/os/replace_file.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/runtime/loop/pipeline.h"

enum { RETRY_MS = 5000, FILE_BYTES = 3 * LIMIT_ENSEMBLE_BYTES };

static const char heading[] = "# pactd saves the members here. See MEMBERS in pactfs-operations(7).";

struct saved_members {
    char *path;
    char *key;     /* the text between the heading and the list, which names --id and --ensemble */
    char *content; /* what the file has; NULL: not known */

    /* The list that was read. */
    struct replica_member members[LIMIT_ENSEMBLE];
    char addresses[LIMIT_ENSEMBLE][2][MEMBER_PLACE_BYTES];

    /* The file is written in libuv's thread pool, because a slow sync must not make the replica fall silent. */
    uv_work_t work;
    char *pending;     /* what is being written; NULL: nothing is */
    int error;         /* the errno of that write, which the thread sets */
    uint64_t retry_ms; /* when a failed write may be repeated; 0: the last write has not failed */
};

/* --- reading --- */

static int read_content(struct saved_members *saved)
{
    FILE *file = fopen(saved->path, "re");
    if (!file)
        return errno;
    saved->content = mem_new(FILE_BYTES + 1);
    const int error = fread(saved->content, 1, FILE_BYTES, file) < FILE_BYTES && ferror(file) ? errno : 0;
    fclose(file);
    return error;
}

/* Returns false if the file has no list for this configuration. */
static bool read_saved_list(struct saved_members *saved, struct membership *list)
{
    const int error = read_content(saved);
    if (error != 0 && error != ENOENT)
        report(REPORT_WARN, "%s is ignored: %s", saved->path, strerror(error));
    const char *text = saved->content ? strstr(saved->content, saved->key) : NULL;
    if (!text)
        return false;
    text += strlen(saved->key);
    if (membership_read((struct bytes){text, strcspn(text, "\n")}, list) == ERR_OK)
        return true;
    report(REPORT_WARN, "%s is ignored: its list of members is damaged", saved->path);
    return false;
}

/* Observers are left out, because every founder of a restored ensemble votes. This replica keeps its configured
 * address, even if it has left the list. */
static void take_list(struct saved_members *saved, struct membership *list, struct replica_options *options)
{
    const struct replica_member *self = options->members;
    while (self->id != options->id)
        self++;
    for (size_t i = list->count; i-- > 0;)
        if (list->list[i].vote == MEMBER_OBSERVES)
            membership_remove(list, list->list[i].id);
    membership_put(list, &(struct listed){.id = self->id});
    for (size_t i = 0; i < list->count; i++) {
        const struct listed *listed = &list->list[i];
        char *address = saved->addresses[i][0], *peer_address = saved->addresses[i][1];
        snprintf(address, MEMBER_PLACE_BYTES, "%s:%u", listed->place.host, listed->place.client_port);
        snprintf(peer_address, MEMBER_PLACE_BYTES, "%s:%u", listed->place.host, listed->place.peer_port);
        saved->members[i] = listed->id == self->id ? *self : (struct replica_member){listed->id, address, peer_address};
    }
    options->members = saved->members;
    options->member_count = list->count;
}

bool saved_members_open(struct replica *replica, struct replica_options *options)
{
    struct membership list;
    if (!options->saved_members)
        return false;
    struct saved_members *saved = replica->ensemble.saved = mem_new(sizeof *saved);
    saved->work.data = saved;
    saved->path = mem_text(options->saved_members);
    saved->key = mem_format("\nid = %u\nensemble = %s\nmembers = ", options->id, replica->configured_members);
    if (!read_saved_list(saved, &list))
        return false;
    take_list(saved, &list, options);
    report(REPORT_INFO, "the members in %s count in place of the configured ensemble", saved->path);
    return true;
}

/* --- writing --- */

static void on_write(uv_work_t *work)
{
    struct saved_members *saved = work->data;
    char *copy = mem_text(saved->path);
    const char *directory = dirname(copy);
    saved->error = mkdir(directory, 0755) == 0 ? sync_name(AT_FDCWD, directory) : errno;
    if (saved->error == 0 || saved->error == EEXIST)
        saved->error = draft_file_write(saved->path, saved->pending, 0644, DRAFT_REPLACES);
    free(copy);
}

static void on_written(uv_work_t *work, int status)
{
    struct saved_members *saved = work->data;
    (void)status;
    if (saved->error != 0 && saved->retry_ms == 0)
        report(REPORT_WARN,
               "cannot save the members in %s: %s. Put the current members into the configured ensemble, or this "
               "replica may not find them after the loss of its data",
               saved->path, strerror(saved->error));
    saved->retry_ms = saved->error != 0 ? clock_ms() + RETRY_MS : 0;
    free(saved->content);
    saved->content = saved->error == 0 ? mem_text(saved->pending) : NULL;
    free(saved->pending);
    saved->pending = NULL;
}

/* Only a replica that serves knows that its list is committed. During --adopt the configured list must stay in force.
 */
static bool has_current_list(const struct replica *replica)
{
    return replica->serving && !pipeline_lags(replica) && replica->ensemble.roster->adoption == ADOPTS_NOTHING;
}

void saved_members_tick(struct replica *replica, uint64_t now_ms)
{
    struct saved_members *saved = replica->ensemble.saved;
    struct membership members;
    char list[LIMIT_ENSEMBLE_BYTES];
    uint64_t zxid;
    if (!saved || saved->pending || now_ms < saved->retry_ms || !has_current_list(replica))
        return;
    members_now(replica, &members, &zxid); /* The founders are saved too, as proof that the cluster has existed. */
    const size_t len = membership_write(&members, list);
    char *content = mem_format("%s%s%.*s\n", heading, saved->key, (int)len, list);
    if (saved->content && strcmp(content, saved->content) == 0) {
        free(content);
        return;
    }
    saved->pending = content;
    const int failed = uv_queue_work(&replica->loop, &saved->work, on_write, on_written);
    assert(!failed);
}

void saved_members_free(struct replica *replica)
{
    struct saved_members *saved = replica->ensemble.saved;
    if (!saved)
        return;
    assert(!saved->pending);
    free(saved->path);
    free(saved->key);
    free(saved->content);
    free(saved);
}
