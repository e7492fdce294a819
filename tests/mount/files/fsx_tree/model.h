/* model.h - every state that a small tree has had, and which of those states a host may still show.
 *
 * One process makes all calls, one after the other, so the order of the changes is known. Time counts the changes.
 *
 * 1. A modifying call acts on the newest state, even if its host has not heard of that state yet.
 * 2. A read shows a state from its host's floor on. The floor rises to each state that the host has shown, to the
 *    host's own changes, and to the newest state at a sync.
 * 3. A read by name may find the file in one state and its content in a later one.
 * 4. The team's host sees only the directories inside its grant. It never shows a version of a file that had no name
 *    there.
 * 5. A file that has lost its last visible name keeps a version that is no older than the last one shown. An old
 *    descriptor may keep that version after the file has come back into the grant.
 * 6. On a mount with -o versions, a descriptor keeps its content. The names of one change are invalidated one by one,
 * so a read raises the floor only to the state before the one that it shows. */
#ifndef PACT_TESTS_FSX_TREE_MODEL_H
#define PACT_TESTS_FSX_TREE_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { FULL, TEAM, HOSTS }; /* the host whose key opens everything, and the one with a granted key */
enum { DIRECTORIES = 6, NAMES_EACH = 3, NAMES = DIRECTORIES * NAMES_EACH }; /* name n is in directory n / NAMES_EACH */

struct content {
    size_t len;
    uint64_t hash;
};

struct version {
    struct content content;
    size_t since;
};

struct file {
    struct file *older; /* the list of all files, which the model owns */
    struct version *versions;
    size_t version_count;
    size_t shown[HOSTS];   /* the newest version that each host has shown */
    size_t visible[HOSTS]; /* how many versions there were when the host could last see the file */
    mode_t mode;
    bool ephemeral;
    bool left_grant; /* it has had names, but none inside the grant */
};

struct state {
    struct file *at[NAMES]; /* NULL: the name is free */
    bool inside[DIRECTORIES];
};

/* Returns `before` with more bytes at its end. An empty content is all zeros. */
struct content content_extend(struct content before, const uint8_t *at, size_t len);
bool content_equals(struct content a, struct content b);

/* Begins with empty directories. The first `inside` of them are inside the grant. */
void model_begin(int inside, bool team_has_versions);
void model_end(void);
/* Returns the newest state, which is valid until the next model_change. */
const struct state *model_now(void);

/* Adds a state that equals the newest. The caller changes it, and then calls model_changed. */
struct state *model_change(void);
void model_changed(int host);
/* Both add to the change that is under way. */
struct file *model_new_file(struct content content, mode_t mode);
void model_write(struct file *file, struct content content);

bool model_has_versions(int host);
bool model_sees(int host, int directory);
/* Returns the file that the host finds under a name once it is up to date, or NULL. */
struct file *model_file(int host, int name);
bool model_is_visible(int host, const struct file *file);
int model_links(const struct file *file);
struct content model_content(const struct file *file);

void model_synced(int host);
bool model_is_current(int host);
/* Returns whether the name leads to some file in every state that the host may show. */
bool model_always_there(int host, int name);
/* Returns whether the name has had another file or another content in a state that the host may show. */
bool model_may_be_outdated(int host, int name);
/* Each returns whether the host may show this, and raises the floor if so. `seen` is NULL for ENOENT. */
bool model_read_name(int host, int name, const struct content *seen);
bool model_read_file(int host, struct file *file, struct content seen);

#endif
