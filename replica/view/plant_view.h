/*
 * plant_view.h - deliberate bugs in subscriptions.c and subscriptions_list.c, which show that
 * tests/unit/test_subscriptions.c detects them. They are compiled only with -DPACT_PLANT, and are off by default.
 */
#ifndef PACT_PLANT_VIEW_H
#define PACT_PLANT_VIEW_H

#ifdef PACT_PLANT

enum view_bug {
    VIEW_BUG_NONE,
    VIEW_BUG_MOVED_AWAY,     /* A node that moves out of all subscriptions gets no further updates. */
    VIEW_BUG_NO_LEAVE,       /* Nodes are not lifted before others arrive, which breaks an exchange. */
    VIEW_BUG_HALF_TOLD,      /* During a listing, the view is assumed to have the whole result already. */
    VIEW_BUG_LET_GO,         /* The view does not learn that a directory's updates have ended. */
    VIEW_BUG_OTHER_NAME,     /* A file that is seen through another hard link gets no subscription. */
    VIEW_BUG_CONTENT_AGAIN,  /* a file is sent whole for each of its names */
    VIEW_BUG_NO_BORDER,      /* a limited view is sent the names outside its grants */
    VIEW_BUG_NOTHING_MISSED, /* A mount that reconnects gets the answer that it missed no change. */
    VIEW_BUGS
};
extern enum view_bug view_planted;
#define VIEW_BUG(name) (view_planted == VIEW_BUG_##name)

#else

#define VIEW_BUG(name) 0

#endif
#endif
