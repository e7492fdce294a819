/* plant_holds.h - bugs that can be planted in holds.c and holds_list.c to try tests/unit/test_holds.c. Off, and no code
 * at all, but with -DPACT_PLANT. */
#ifndef PACT_PLANT_HOLDS_H
#define PACT_PLANT_HOLDS_H

#ifdef PACT_PLANT

enum holds_bug {
    HOLDS_BUG_NONE,
    HOLDS_BUG_MOVED_AWAY,     /* what moves to where nothing is held is told of for the last time */
    HOLDS_BUG_NO_LEAVE,       /* nothing leaves its place before others come there: an exchange is torn in two */
    HOLDS_BUG_HALF_TOLD,      /* while a listing is under way, the view is taken to have what it will have */
    HOLDS_BUG_LET_GO,         /* the view is not told that a directory is told of no longer */
    HOLDS_BUG_OTHER_NAME,     /* a file that is seen by another of its names is not held for that */
    HOLDS_BUG_CONTENT_AGAIN,  /* a file is sent whole for each of its names */
    HOLDS_BUG_NO_BORDER,      /* a limited view is sent the names outside its grants */
    HOLDS_BUG_NOTHING_MISSED, /* a mount that reconnects is told that it missed no change */
    HOLDS_BUGS
};
extern enum holds_bug holds_planted;
#define HOLDS_BUG(name) (holds_planted == HOLDS_BUG_##name)

#else

#define HOLDS_BUG(name) 0

#endif
#endif
