#include "fs/mount/events/path_units.h"

#include <string.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/processes/process.h"
#include "replica/state/apply/changes.h"

#define MOUNT_ROOT UINT64_MAX /* Stands for the root in handover.refused, where 0 marks a free slot. */

bool path_units_is_systemd(pid_t tid)
{
    char command[LIMIT_COMMAND_BYTES];
    const size_t len = process_command(tid, command);
    return len == strlen("systemd") && !memcmp(command, "systemd", len);
}

void path_units_refused(struct mount *mount, uint64_t directory)
{
    const uint64_t id = directory ? directory : MOUNT_ROOT;
    for (size_t i = 0; i < HANDOVER_REFUSED; i++) {
        uint64_t found = 0;
        if (atomic_compare_exchange_strong(&mount->handover->refused[i], &found, id) || found == id)
            break;
    }
    atomic_store(&mount->handover->has_refused, true);
}

/* Adds the creation and the deletion of a directory that does not exist. Its id is higher than any that the tree will
 * use. */
static void add_alert(const struct state *state, const struct node *directory, struct changes *changes)
{
    static const enum change_kind kinds[] = {CHANGE_CREATE, CHANGE_DELETE};
    const struct bytes name = bytes_of_text(PATH_UNITS_ALERT_NAME);
    const uint64_t id = LIMIT_NODE_ID - changes->count;
    if (node_child(state, directory, name.at, name.len))
        return;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        *changes_add(changes, kinds[i], NULL) = (struct change){.kind = kinds[i],
                                                                .node_kind = KIND_DIRECTORY,
                                                                .id = id,
                                                                .name_id = id,
                                                                .parent = node_own_id(directory),
                                                                .name = changes_name(name)};
}

/* If the refused call was the check for read permission on the directory, systemd watches only the parent. */
static void add_directory(const struct mount *mount, const struct state *state, uint64_t id, struct changes *changes)
{
    const struct node *node = state_node(state, id);
    if (node)
        add_alert(state, node, changes);
    if (node && id != mount->root && node_parent(state, node))
        add_alert(state, node_parent(state, node), changes);
}

void path_units_notify(struct mount *mount, struct ghosts *ghosts)
{
    struct changes changes = {0};
    if (!atomic_exchange(&mount->handover->has_refused, false))
        return;
    const struct state *state = client_lock(mount->client);
    for (size_t i = 0; i < HANDOVER_REFUSED; i++) {
        const uint64_t id = atomic_exchange(&mount->handover->refused[i], 0);
        if (id)
            add_directory(mount, state, id == MOUNT_ROOT ? mount->root : id, &changes);
    }
    client_unlock(mount->client);
    ghosts_announce(ghosts, &changes);
    ghosts_begin(ghosts);
    changes_free(&changes);
}
