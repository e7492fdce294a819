#include "fs/client/ranked_lock.h"

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "fs/client/lock_delay.h"

_Static_assert(RANKS <= 64, "each rank is a bit of held_ranks");
static _Thread_local uint64_t held_ranks;
static _Thread_local bool serves_kernel;

static const char *const names[RANKS] = {"a wait for a replica",
#define X(name, protects) "RANK_" #name,
                                         LOCK_RANKS(X)
#undef X
};

static void assert_before(enum lock_rank rank)
{
    const uint64_t later_ranks = held_ranks >> rank;
    if (later_ranks != 0)
        fprintf(stderr, "%s is not allowed under %s\n", names[rank], names[63 - __builtin_clzll(held_ranks)]);
    assert(later_ranks == 0);
}

void rank_acquire(enum lock_rank rank)
{
    assert(rank != RANK_NONE);
    assert_before(rank);
    held_ranks |= UINT64_C(1) << rank;
}

void rank_release(enum lock_rank rank)
{
    assert(held_ranks & UINT64_C(1) << rank);
    held_ranks &= ~(UINT64_C(1) << rank);
}

void rank_assert_none(void)
{
    assert(!serves_kernel); /* 4 */
    assert_before(RANK_NONE);
}

void thread_serves_kernel(void)
{
    serves_kernel = true;
}

bool thread_is_serving_kernel(void)
{
    return serves_kernel;
}

/* The conditions of these locks wait for a RELEASE to arrive, or for a system call of the mount's own threads. */
static bool awaits_only_kernel(enum lock_rank rank)
{
    return rank == RANK_FILES || rank == RANK_GHOSTS || rank == RANK_EXECS || rank == RANK_EXPIRY;
}

/* --- mutexes --- */

void mutex_init(struct mutex *mutex, enum lock_rank rank)
{
    pthread_mutex_init(&mutex->raw, NULL);
    mutex->rank = rank;
}

void mutex_destroy(struct mutex *mutex)
{
    pthread_mutex_destroy(&mutex->raw);
}

void mutex_lock(struct mutex *mutex)
{
    rank_acquire(mutex->rank);
    lock_delay();
    pthread_mutex_lock(&mutex->raw);
    lock_delay();
}

void mutex_unlock(struct mutex *mutex)
{
    rank_release(mutex->rank);
    pthread_mutex_unlock(&mutex->raw);
    lock_delay();
}

int mutex_wait(struct mutex *mutex, pthread_cond_t *condition, const struct timespec *until)
{
    assert(!serves_kernel || (until != NULL && awaits_only_kernel(mutex->rank))); /* 4 */
    rank_release(mutex->rank);
    rank_acquire(mutex->rank);
    return until != NULL ? pthread_cond_clockwait(condition, &mutex->raw, CLOCK_MONOTONIC, until)
                         : pthread_cond_wait(condition, &mutex->raw);
}

/* --- locks for many readers --- */

void rwlock_init(struct rwlock *lock, enum lock_rank rank)
{
    pthread_rwlockattr_t attributes;
    pthread_rwlockattr_init(&attributes);
    pthread_rwlockattr_setkind_np(&attributes, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    pthread_rwlock_init(&lock->raw, &attributes);
    pthread_rwlockattr_destroy(&attributes);
    lock->rank = rank;
}

void rwlock_destroy(struct rwlock *lock)
{
    pthread_rwlock_destroy(&lock->raw);
}

void rwlock_read(struct rwlock *lock)
{
    rank_acquire(lock->rank);
    lock_delay();
    pthread_rwlock_rdlock(&lock->raw);
    lock_delay();
}

void rwlock_write(struct rwlock *lock)
{
    rank_acquire(lock->rank);
    lock_delay();
    pthread_rwlock_wrlock(&lock->raw);
    lock_delay();
}

void rwlock_unlock(struct rwlock *lock)
{
    rank_release(lock->rank);
    pthread_rwlock_unlock(&lock->raw);
    lock_delay();
}
