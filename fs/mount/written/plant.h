/* plant.h - bugs that can be planted in the machine of open files to try the simulator, one for each of the rules 1 to
 * 7 of pactfs-semantics(7). They are off, and no code at all, without -DPACT_PLANT. */
#ifndef PACT_WRITTEN_PLANT_H
#define PACT_WRITTEN_PLANT_H

#ifdef PACT_PLANT

enum written_bug {
    WRITTEN_BUG_NONE,
    WRITTEN_BUG_OWNED_BY_DESCRIPTOR, /* 1: a second descriptor of a process does not join the process's version */
    WRITTEN_BUG_CLOSE_NOT_AWAITED,   /* 2: a close or fsync returns before its commit */
    WRITTEN_BUG_ONLY_NAMED_FILE,     /* 3: an announcement commits only the files that it names */
    WRITTEN_BUG_ATTR_FIRST,          /* 4: a change of attributes does not wait for the file's versions */
    WRITTEN_BUG_APPEND_ANNOUNCES,    /* 5: an append commits the writer's other files */
    WRITTEN_BUG_READER_FOLLOWS,      /* 6: a descriptor follows the file into a new generation */
    WRITTEN_BUG_TIME_OF_COMMIT,      /* 7: a commit stores its own time, and not that of the last write */
};

extern enum written_bug written_planted;
#define WRITTEN_BUG(name) (written_planted == WRITTEN_BUG_##name)

#else

#define WRITTEN_BUG(name) false

#endif
#endif
