/* switch.h - what from-zookeeper and to-zookeeper share. Each command converts the files of one host.
 *
 * Three durable facts give the host's position: the journal and the mark SWITCH_GIVEN_BACK in the replica's directory
 * (replica/backup/switch_journal.h), and the fence in dataDir (zoo_dir.h).
 *
 *     position      journal         mark  fence  who can start          from-zookeeper     to-zookeeper
 *     AT_ZOOKEEPER  none or done    any   no     ZooKeeper              converts           nothing to do
 *     ON_WAY_THERE  another phase   any   any    ZooKeeper, if no fence resumes            undoes the phases
 *     AT_PACTD      none or done    no    yes    pactd                  nothing to do      converts, or undoes them
 *     ON_WAY_BACK   none or done    yes   yes    nobody                 removes the mark   resumes
 *
 * At AT_ZOOKEEPER without the mark, pactd can start too. Its cluster then has no znodes, or the host is a new member
 * whose ZooKeeper has no files.
 *
 * Invariants
 *  1. The source is fenced before the result can be used. So each host gives its vote to one system.
 *  2. A fence is lifted from old files only if the other system has never counted on this host.
 *  3. Only drafts are deleted, and stores from which no ensemble has begun.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_SWITCH_H
#define PACT_SWITCH_H

#include "fs/pactctl/setup/host.h"
#include "fs/pactctl/switch/findings.h"
#include "fs/pactctl/switch/zoo_cfg.h"
#include "fs/pactctl/switch/zoo_dir.h"
#include "fs/pactctl/switch/zoo_query.h"
#include "replica/backup/switch_journal.h"
#include "replica/store/disk.h"

enum switch_position { AT_ZOOKEEPER, ON_WAY_THERE, AT_PACTD, ON_WAY_BACK };

enum switch_outcome {
    OUTCOME_CHECKED,   /* -n */
    OUTCOME_UNCHANGED, /* The command had been run before. */
    OUTCOME_CONVERTED,
    OUTCOME_ABORTED, /* The other command was undone. */
};

/* What was converted. */
struct switch_figures {
    uint64_t zxid, znodes, sessions;
    uint32_t shortest_session_ms; /* 0: no client has a session */
    uint64_t gap_ms;              /* the expected time without service */
    const char *digest;           /* what the comparison with ZooKeeper's digest has shown, or NULL */
};

enum cluster_stage {
    CLUSTER_UNKNOWN,     /* The replica has not answered, or was not asked. */
    CLUSTER_UNCONVERTED, /* A member runs with its former data. */
    CLUSTER_UNREACHABLE, /* A member that the cluster needs does not answer. */
    CLUSTER_ELECTING,    /* The cluster has the members that it needs, and none leads. */
    CLUSTER_SERVING,
};

/* What this host's converted replica reports. */
struct switch_cluster {
    enum cluster_stage stage;
    uint64_t znodes, sessions;
    char text[LIMIT_TEXT_BYTES]; /* what the cluster waits for, unless it serves */
};

struct switch_run {
    struct tool *tool;
    bool is_way_back;           /* to-zookeeper */
    bool is_trial;              /* -n */
    bool is_anew;               /* --anew */
    const char *zookeeper_unit; /* --unit, or NULL */
    struct findings findings;

    struct zoo_cfg cfg;
    struct zoo_dir zoo_dirs[2]; /* of dataDir, and of dataLogDir if that differs */
    size_t zoo_dir_count;
    struct local_dir zoo_lock; /* dataDir, locked against other switches */

    struct host *host; /* NULL unless pactd.conf describes this replica */
    const char *data_path;
    struct local_dir data; /* With -n, it is not open if it does not exist. */
    struct disk disk;      /* Holds the replica's lock. `self` is NULL until then. */
    struct switch_journal journal;

    bool has_stopped_replica, has_stopped_zookeeper; /* These units were running. */
    enum switch_outcome outcome;
    struct switch_figures figures;
    struct zoo_answer served; /* what the running ZooKeeper has said before its files were read, or zeros */
    struct switch_cluster cluster;
    uint32_t needed_features; /* the enum zookeeper_feature that the ACLs depend on */
    unsigned offered_sasl;    /* the enum zoo_sasl that the JAAS file may offer; settings_translate sets it */
    json_t *settings;         /* the settings of pactd that correspond to zoo.cfg, or NULL */
};

/* Reads the operands and the configurations, and keeps other switches out. Call switch_close even after a failure. */
int switch_open(struct switch_run *run, struct tool *tool, bool is_way_back, char **words);
/* Returns `code`. */
int switch_close(struct switch_run *run, int code);

/* Returns whether the mark SWITCH_GIVEN_BACK exists. A read error ends the process with a message. */
bool switch_is_given_back(const struct switch_run *run);
enum switch_position switch_position(const struct switch_run *run);
/* Returns the directory of ZooKeeper's logs. */
const struct zoo_dir *switch_log_dir(const struct switch_run *run);
/* Adds a finding for each of ZooKeeper's directories that cannot be exchanged. */
void switch_check_zoo_dirs(struct switch_run *run);
/* Copies a value of pactd.conf. Returns false if it is not set, or if no pactd.conf describes this replica. */
bool switch_read_own_setting(const struct switch_run *run, const char *name, char value[PATH_MAX]);
/* Returns how long a started server may take for one step towards serving. */
uint64_t switch_start_timeout_ms(const struct switch_run *run);
/* Counts a session of a client. */
void switch_count_session(struct switch_figures *figures, uint32_t timeout_ms);

#endif
