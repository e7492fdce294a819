/* mount.h - a mount: the product's client, and the programs that use it. */
#ifndef PACT_SIM_MOUNT_H
#define PACT_SIM_MOUNT_H

#include "fs/client/client.h"
#include "tests/sim/check.h"
#include "tests/sim/process.h"
#include "tests/sim/programs.h"

enum { MOUNT_OPS = 12 }; /* outstanding at once */

struct mount {
    struct process process; /* first, so that the running process leads here */
    struct cluster *cluster;
    unsigned index;
    uint64_t key_name;    /* KEY_OF_MOUNT, or an enum tree_key */
    bool has_programs;    /* It uses the registers and locks in the root; else only the tree of tree.c. */
    bool content_at_open; /* as in client_options */
    bool asks_only;       /* as in client_options; for mount_restart_idle */

    struct client *client;
    struct client_handover *handover; /* NULL if it has programs, whose locks a new worker would have to find */
    bool resumes;                     /* Its client has taken over from another, and has no tree yet. */
    struct host *host;                /* NULL if no program uses open files here */
    struct dial *dials[SERVERS_MAX];  /* its own link, and those of its probes; NULL: none now */
    struct view_check *view;          /* NULL if a script has given it another key, or asks_only */
    const char *const *keep;          /* as in client_options */
    uint64_t position;                /* the zxid of its tree, as last seen */
    bool dead;        /* Its process is being killed: nothing that the client still does has an effect. */
    bool reloaded;    /* The programs have yet to look at a tree that replaced the old one. */
    bool lets_go;     /* It is to let go of something when the client is idle. */
    uint64_t left;    /* The directory that it let go of last, until it uses that directory again, or 0. */
    uint64_t look_us; /* about so long between two asks for a part of the tree */

    struct op *ops[MOUNT_OPS]; /* not yet returned */
    uint64_t think_us;
    char made[16][LIMIT_NAME_BYTES + 1]; /* names of znodes of its own, to be removed */
    unsigned made_count;
    struct program programs[PROGRAMS];
    bool freezes;            /* with its next heartbeat */
    bool leaving;            /* it closes its session, and then begins anew */
    uint64_t done_called_us; /* when the newest write that succeeded was called */
    uint64_t failed_sync_us; /* when the newest sync that failed was called */
    uint64_t owed_zxid;      /* the list of members that its replica has and that it lacks; 0: there is none */
    uint64_t owed_us;        /* since when the list could have reached it */
};

struct mount *mount_new(struct cluster *cluster, unsigned index);
/* Adds a mount of these servers (HOST:PORT,…) that no program uses. The cluster frees it. */
struct mount *mount_add_idle(struct cluster *cluster, const char *servers);
/* Kills the client of such a mount, and starts another with this key. */
void mount_restart_idle(struct mount *mount, const char *servers, uint64_t key_name);
void mount_free(struct mount *mount);
uint64_t mount_stalled_until(const struct mount *mount);
void mount_stall(struct mount *mount, uint64_t for_us);
void mount_goes_on(struct mount *mount);        /* it stalls no more */
void mount_dies(struct mount *mount);           /* and begins anew, with another session */
void mount_replace_worker(struct mount *mount); /* Its client is killed, and the next one takes the session over. */
void mount_leaves(struct mount *mount);         /* as mount_dies, but it closes its session first */
/* All has been well since since_us, when `committed` was: the mount has got that far, and its writes succeed. */
void mount_settled(struct mount *mount, uint64_t since_us, uint64_t committed);

/* --- the client, called in the mount's process --- */

const struct state *mount_tree(const struct mount *mount); /* valid until the client's next turn */
void mount_info(struct mount *mount, struct client_info *info);
void mount_submit(struct mount *mount, const struct request *request, bool overtakes, client_done done, void *arg);
void mount_sync(struct mount *mount, client_done done, void *arg);

/* --- mount_link.c --- */

bool mount_server(const struct mount *mount, unsigned *server); /* Returns false if no link is up. */

/* --- mount_members.c --- */

void mount_watch_members(struct mount *mount); /* checks the invariant Members from now on */

/* --- mount_subscriptions.c --- */

void holds_begin(struct mount *mount);
void holds_idle(struct mount *mount); /* from client_events.idle */

/* --- workload.c --- */

void work_begin(struct mount *mount);
/* Sets the times of a znode back to long ago: its TTL begins anew. */
void work_touch(struct mount *mount, const char *name);
uint64_t work_key_id(const struct mount *mount, unsigned key); /* of its znode; 0: there is none */
/* Returns whether a sync that was called since then has failed, or has taken a second. */
bool work_has_failed_sync(const struct mount *mount, uint64_t since_us);
bool work_has_room(const struct mount *mount); /* for one more request */
void work_forget(struct mount *mount);         /* what it waits for will never be known */

#endif
