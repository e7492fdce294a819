/* job.h - a program that runs once, in a process of its own.
 *
 * A program is a list of steps that ends with NULL. A step makes at most one call that can wait, and returns the call's
 * result. A step may change job.next to choose the step after it. After an error the process is killed. A step
 * whose call has waited for a rewrite runs again. */
#ifndef PACT_SIM_JOB_H
#define PACT_SIM_JOB_H

#include "tests/sim/files/calls.h"

enum {
    JOBS = 3,       /* at once, on one host */
    WORDS_MAX = 16, /* of a version */
    MODEL_BYTES = 64,
    COUNTERS = 2,
    NAME_BYTES = 24,
};

#define PUBLISHED_NAME "published"
#define SECRET_PREFIX  "secret"

struct job;
typedef int job_step(struct job *job);

struct program_text {
    const char *name; /* It also begins the name of the job's own file. */
    job_step *const *steps;
    job_step *const *at_end; /* These steps follow in any case, and go on after errors. May be NULL. */
};

/* What is known of one rewrite or new file. Its index is the tag in the content. */
struct record {
    uint32_t words, written;       /* The planned length, and how much of it write(2) has accepted. */
    uint64_t opened_us, first_us;  /* The times of the truncation and of the first write. */
    uint64_t closed_us, killed_us; /* When the close began, and when the writer was killed; or 0. A kill closes too. */
    uint32_t committed;            /* The length that the log has had last, or 0. */
    int64_t date_ns;               /* The date of that entry. */
    bool is_late;                  /* The first write to the new file came a second after its creation. */
    bool is_announced; /* A process on its host has unlocked or changed a name between its first write and its close. */
    uint64_t edited_us; /* The time of a daemon's last call for this version. */
    bool is_slow;       /* The daemon has paused inside this version, or has taken longer than an announcement waits. */
};

enum job_phase { JOB_RUNS, JOB_IS_KILLED, JOB_ENDS };

struct job {
    struct cluster *cluster;
    struct mount *mount;
    uint64_t serial;                 /* Only the event with this tag concerns the job. */
    const struct program_text *text; /* NULL between two programs. */
    enum job_phase phase;
    job_step *const *next, *const *last;
    struct task *task;
    int32_t pid;
    int code;          /* The result of the last step. */
    uint64_t pause_us; /* If a step sets it, the next step comes so much later. */
    uint64_t faults;   /* host_faults at the start */
    char name[NAME_BYTES];
    unsigned rounds; /* How many more times the program repeats its loop. */
    uint32_t tag, word;
    struct node_stat stat;
    union {
        uint64_t ends_us; /* When a daemon stops. */
        struct {
            unsigned which;
            uint64_t session, lock_id; /* From the entry that has granted the lock. */
            uint64_t least, value;
            bool is_sure; /* It has given the lock up for the last time. */
        } counter;
        struct {
            uint32_t opened[WORDS_MAX]; /* The content that the host had at the open. */
            size_t words, position;
            bool is_committed, stat_differs;
        } reader;
        struct {
            uint8_t bytes[MODEL_BYTES], written[8];
            size_t size;
            const char *broken; /* The check that fails unless a call reports a loss, or NULL. */
            const char *what;
        } model;
    };
};

struct files {
    struct job jobs[MOUNTS_MAX][JOBS];
    uint64_t serial;
    int32_t last_pid;
    unsigned favourite;           /* The program that half of the jobs run, so that they meet. */
    uint64_t confirmed[COUNTERS]; /* The highest value whose unlock has succeeded. */
    struct record *records;
    size_t record_count, record_room;
    int64_t document_mtime_ns, root_mtime_ns;
};

extern const struct program_text counter_text, rewrite_text, reader_text, follower_text, publish_text, model_text,
    secret_text, worker_text, part_text, status_text;
extern job_step *const job_removes_file[]; /* It serves as `at_end`. */

int32_t job_new_pid(struct job *job);
int job_repeat(struct job *job, int code); /* Makes the running step the next one too, and returns the code. */
/* Returns the name of the check for data that is missing although no call has failed. */
const char *job_loss_check(const struct job *job);
/* Copies the beginning of a file in the root, and returns the file's size. Fills *stat unless it is NULL. */
size_t read_named(const struct state *state, const char *name, void *to, size_t len, struct node_stat *stat);

/* A process on this mount unlocks, or changes a name. */
void rewrites_announced(const struct mount *mount);

/* The reference has applied an entry. */
void counter_granted(struct job *job, const struct entry *entry, const struct result *result);
void rewrites_applied(struct cluster *cluster, const struct changes *changes);
void secret_changed(struct cluster *cluster, const char *name);

#endif
