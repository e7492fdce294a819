#include "fs/mount/worker/interrupts.h"

#include <errno.h>
#include <stdlib.h>

#include "fs/mount/base/writeback.h"
#include "fs/mount/worker/resend.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

struct interrupt {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the structure. */
    int device;
    uint64_t unique;
};

static void ask_for_interrupt(struct alarm *alarm, bool stopping)
{
    struct interrupt *interrupt = (struct interrupt *)alarm;
    if (!stopping)
        refuse_call(interrupt->device, interrupt->unique, EAGAIN);
    free(interrupt);
}

void interrupts_repeat(struct mount *mount, uint64_t unique)
{
    const struct interrupt interrupt = {.alarm = {.due_ms = clock_ms() + SIGNAL_POLL_MS, .ring = ask_for_interrupt},
                                        .device = fuse_session_fd(mount->session),
                                        .unique = unique};
    writeback_set_alarm(mount->writeback, mem_copy(&interrupt, sizeof interrupt));
}
