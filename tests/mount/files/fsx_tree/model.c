#include "tests/mount/files/fsx_tree/model.h"

#include <stdlib.h>

#include "proto/base/memory.h"

static struct state *states;
static size_t now, floors[HOSTS];
static struct file *newest_file;
static bool has_versions[HOSTS];

static void *grow(void *list, size_t count, size_t each)
{
    return mem_check(reallocarray(list, count, each));
}

struct content content_extend(struct content before, const uint8_t *at, size_t len)
{
    for (size_t i = 0; i < len; i++)
        before.hash = (before.hash ^ at[i]) * UINT64_C(0x100000001b3) + 1;
    before.len += len;
    return before;
}

bool content_equals(struct content a, struct content b)
{
    return a.len == b.len && a.hash == b.hash;
}

/* --- changes --- */

void model_begin(int inside, bool team_has_versions)
{
    has_versions[TEAM] = team_has_versions;
    states = mem_new(sizeof *states);
    for (int i = 0; i < inside; i++)
        states->inside[i] = true;
}

void model_end(void)
{
    while (newest_file) {
        struct file *file = newest_file;
        newest_file = file->older;
        free(file->versions);
        free(file);
    }
    free(states);
}

const struct state *model_now(void)
{
    return &states[now];
}

struct state *model_change(void)
{
    states = grow(states, now + 2, sizeof *states);
    states[now + 1] = states[now];
    return &states[++now];
}

void model_changed(int host)
{
    floors[host] = now;
    for (int name = 0; name < NAMES; name++) {
        struct file *file = states[now].at[name];
        if (!file)
            continue;
        file->visible[FULL] = file->version_count;
        if (model_is_visible(TEAM, file))
            file->visible[TEAM] = file->version_count;
        else
            file->left_grant = true;
    }
}

struct file *model_new_file(struct content content, mode_t mode)
{
    struct file *file = mem_new(sizeof *file);
    file->older = newest_file;
    file->mode = mode;
    model_write(file, content);
    return newest_file = file;
}

void model_write(struct file *file, struct content content)
{
    file->versions = grow(file->versions, file->version_count + 1, sizeof *file->versions);
    file->versions[file->version_count++] = (struct version){content, now};
}

/* --- the newest state --- */

static struct file *file_at(int host, int name, size_t time)
{
    return host == FULL || states[time].inside[name / NAMES_EACH] ? states[time].at[name] : NULL;
}

static bool was_visible(int host, const struct file *file, size_t time)
{
    for (int name = 0; name < NAMES; name++)
        if (file_at(host, name, time) == file)
            return true;
    return false;
}

bool model_has_versions(int host)
{
    return has_versions[host];
}

bool model_sees(int host, int directory)
{
    return host == FULL || states[now].inside[directory];
}

struct file *model_file(int host, int name)
{
    return file_at(host, name, now);
}

bool model_is_visible(int host, const struct file *file)
{
    return was_visible(host, file, now);
}

int model_links(const struct file *file)
{
    int links = 0;
    for (int name = 0; name < NAMES; name++)
        links += states[now].at[name] == file;
    return links;
}

struct content model_content(const struct file *file)
{
    return file->versions[file->version_count - 1].content;
}

/* --- what a host may show --- */

void model_synced(int host)
{
    floors[host] = now;
}

bool model_is_current(int host)
{
    return floors[host] == now;
}

bool model_always_there(int host, int name)
{
    for (size_t time = floors[host]; time <= now; time++)
        if (!file_at(host, name, time))
            return false;
    return true;
}

bool model_may_be_outdated(int host, int name)
{
    const struct file *file = model_file(host, name);
    for (size_t time = floors[host]; time < now; time++)
        if (file_at(host, name, time) != file)
            return true;
    return file && file->versions[file->version_count - 1].since > floors[host];
}

static void raise_floor(int host, size_t shown_time)
{
    if (shown_time > floors[host])
        floors[host] = shown_time - has_versions[host];
}

/* Accepts the oldest version with this content that was not replaced yet at `time`. */
static bool show_version(int host, struct file *file, struct content seen, size_t time)
{
    for (size_t i = file->shown[host]; i < file->visible[host]; i++) {
        const struct version *version = &file->versions[i];
        const bool replaced = i + 1 < file->version_count && version[1].since <= time;
        if (replaced || !content_equals(version->content, seen))
            continue;
        file->shown[host] = i;
        raise_floor(host, version->since > time ? version->since : time);
        return true;
    }
    return false;
}

bool model_read_name(int host, int name, const struct content *seen)
{
    for (size_t time = floors[host]; time <= now; time++) {
        struct file *file = file_at(host, name, time);
        if (file && seen && show_version(host, file, *seen, time))
            return true;
        if (!file && !seen) {
            raise_floor(host, time);
            return true;
        }
    }
    return false;
}

bool model_read_file(int host, struct file *file, struct content seen)
{
    for (size_t time = floors[host]; time <= now; time++)
        if (!was_visible(host, file, time) || (host == TEAM && file->left_grant))
            return show_version(host, file, seen, 0);
    return show_version(host, file, seen, floors[host]);
}
