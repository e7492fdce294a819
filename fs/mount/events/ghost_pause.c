#include "fs/mount/events/ghost_pause.h"

#include "fs/mount/events/ghost_thread.h"
#include "proto/base/memory.h"

bool ghosts_pause(struct ghosts *ghosts)
{
    mutex_lock(&ghosts->lock);
    if (ghosts->pause == GHOSTS_RUN)
        ghosts->pause = GHOSTS_FINISH;
    ghosts_note_announced(ghosts);
    const bool has_begun = ghosts->pause == GHOSTS_PAUSED || ghosts->refused || ghosts->stopping;
    mutex_unlock(&ghosts->lock);
    return has_begun;
}

void ghosts_resume(struct ghosts *ghosts)
{
    mutex_lock(&ghosts->lock);
    ghosts->pause = GHOSTS_RUN;
    free(ghosts->carried);
    ghosts->carried = NULL;
    ghosts->carried_count = ghosts->carried_capacity = 0;
    pthread_cond_broadcast(&ghosts->work);
    mutex_unlock(&ghosts->lock);
}

void ghosts_export(struct ghosts *ghosts, struct checkpoint *checkpoint)
{
    mutex_lock(&ghosts->lock);
    for (size_t i = 0; i < ghosts->carried_count; i++)
        checkpoint_put(checkpoint, &ghosts->carried[i], sizeof *ghosts->carried);
    mutex_unlock(&ghosts->lock);
    checkpoint_end_list(checkpoint);
}

void ghosts_import(struct ghosts *ghosts, struct checkpoint *checkpoint)
{
    for (struct carried_event event; checkpoint_next(checkpoint, &event, sizeof event);)
        if (event.kind == GHOST_RENAME)
            ghosts_rename_template(ghosts, event.parent, event.name, event.to_name, event.id);
        else if (event.kind == GHOST_DATA)
            ghosts_announce_close(ghosts, event.id);
        else
            ghosts_touch_virtual(ghosts, event.id);
}
