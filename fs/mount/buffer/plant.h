/* plant.h - bugs that can be planted in the machine of open files to try the simulator. Each breaks the rule of WRITING
 * in pactfs-semantics(7) with the given number. They are off, and no code at all, without -DPACT_PLANT. */
#ifndef PACT_WRITTEN_PLANT_H
#define PACT_WRITTEN_PLANT_H

#ifdef PACT_PLANT

enum written_bug {
    WRITTEN_BUG_NONE,
    WRITTEN_BUG_WRITER_MISSES_BUFFER,  /* 1: a writable descriptor does not see another process's buffered writes */
    WRITTEN_BUG_GROWTH_TRUNCATES,      /* 1: fallocate sets the size, whatever other hosts have written */
    WRITTEN_BUG_CLOSE_NOT_AWAITED,     /* 2: a close or fsync returns before its commit */
    WRITTEN_BUG_TIMER_TEARS,           /* 2: the timer does not wait for a rewrite that is under way */
    WRITTEN_BUG_ANNOUNCEMENT_TEARS,    /* 3: an announcement does not wait for another process's rewrite */
    WRITTEN_BUG_ONLY_NAMED_FILE,       /* 3: an announcement commits only the files that it names */
    WRITTEN_BUG_ONLY_OWN_BUFFERS,      /* 3: an announcement commits only the writes of the caller's family */
    WRITTEN_BUG_ATTR_FIRST,            /* 4: a change of attributes does not wait for the file's versions */
    WRITTEN_BUG_APPEND_ANNOUNCES,      /* 5: an append commits the writer's other files */
    WRITTEN_BUG_NOBODY_WAITS,          /* 5: other processes do not wait for a rewrite */
    WRITTEN_BUG_READER_FOLLOWS,        /* 6: a reader follows the file into a new generation */
    WRITTEN_BUG_END_MOVES_ON,          /* 6: a second read at the end continues in the new version */
    WRITTEN_BUG_TIME_OF_COMMIT,        /* 7: a commit stores its own time, and not that of the last write */
    WRITTEN_BUG_TRUNCATION_COMES_LAST, /* 11: a bare truncation removes what other hosts commit later */
};

extern enum written_bug written_planted;
#define WRITTEN_BUG(name) (written_planted == WRITTEN_BUG_##name)

#else

#define WRITTEN_BUG(name) false

#endif
#endif
