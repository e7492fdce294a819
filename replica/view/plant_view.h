/*
 * plant_view.h - deliberate bugs in subscriptions.c and subscriptions_list.c, which show that tests/unit/test_holds.c
 * detects them. They are compiled only with -DPACT_PLANT, and are off by default.
 */
#ifndef PACT_PLANT_VIEW_H
#define PACT_PLANT_VIEW_H

#ifdef PACT_PLANT

enum holds_bug {
    HOLDS_BUG_NONE,
    HOLDS_BUG_MOVED_AWAY,     /* A node that moves out of all holds gets no further updates. */
    HOLDS_BUG_NO_LEAVE,       /* Nodes are not lifted before others arrive, which breaks an exchange. */
    HOLDS_BUG_HALF_TOLD,      /* During a listing, the view is assumed to have the whole result already. */
    HOLDS_BUG_LET_GO,         /* The view does not learn that a directory's updates have ended. */
    HOLDS_BUG_OTHER_NAME,     /* A file that is seen through another hard link gets no hold. */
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
