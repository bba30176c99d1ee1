#include "bodies.h"

#include <pthread.h>
#include <time.h>

#if RAFT_LINUX && defined(__GLIBC__) && defined(__LP64__)
#define HAS_FUTEX 1
#include <linux/futex.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>
#else
#define HAS_FUTEX 0
#endif

static const int64_t second = 1000000000;

static inline struct timespec split(int64_t nanoseconds) {
    return (struct timespec){.tv_sec = nanoseconds / second, .tv_nsec = nanoseconds % second};
}

int64_t raft_wall_clock(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    __int128 nanoseconds = (__int128)time.tv_sec * second + time.tv_nsec;
    return nanoseconds > INT64_MAX ? INT64_MAX : nanoseconds < INT64_MIN ? INT64_MIN : (int64_t)nanoseconds;
}

#if RAFT_DARWIN

// These are mach_continuous_time and mach_absolute_time, in nanoseconds.
int64_t raft_clock(void) { return (int64_t)clock_gettime_nsec_np(CLOCK_MONOTONIC_RAW); }
int64_t raft_awake_clock(void) { return (int64_t)clock_gettime_nsec_np(CLOCK_UPTIME_RAW); }

void raft_condition_init(void *condition) { pthread_cond_init(condition, NULL); }

// A deadline would be on the wall clock, which can be set.
void raft_condition_wait(void *condition, void *mutex, int64_t nanoseconds) {
    struct timespec time = split(nanoseconds);
    if (nanoseconds < 0) pthread_cond_wait(condition, mutex);
    else pthread_cond_timedwait_relative_np(condition, mutex, &time);
}

#else

// POSIX has no substitute: with a clock that stops, a leader would trust its lease after the machine has slept.
#ifndef CLOCK_BOOTTIME
#error "raft_clock needs a clock that continues while the machine sleeps; add a body for this system"
#endif

static inline int64_t read_clock(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * second + time.tv_nsec;
}

int64_t raft_clock(void) { return read_clock(CLOCK_BOOTTIME); }
int64_t raft_awake_clock(void) { return read_clock(CLOCK_MONOTONIC); }

#if HAS_FUTEX

// After pthread_cond_wait, glibc marks the mutex as contended, so each wake-up costs a third system call. Here the condition
// is a count of its signals: a wait ends at once if that has changed since the mutex was held.
void raft_condition_init(void *condition) { atomic_init((atomic_uint *)condition, 0); }

void raft_condition_wait(void *condition, void *mutex, int64_t nanoseconds) {
    const unsigned count = atomic_load((atomic_uint *)condition);
    const struct timespec time = split(nanoseconds);
    pthread_mutex_unlock(mutex);
    syscall(SYS_futex, condition, FUTEX_WAIT_PRIVATE, count, nanoseconds < 0 ? NULL : &time, NULL, 0);
    pthread_mutex_lock(mutex);
}

void raft_condition_signal(void *condition) {
    atomic_fetch_add((atomic_uint *)condition, 1);
    syscall(SYS_futex, condition, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

void raft_condition_destroy(void *condition) { (void)condition; }

#else

void raft_condition_init(void *condition) {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
}

void raft_condition_wait(void *condition, void *mutex, int64_t nanoseconds) {
    struct timespec deadline = split(read_clock(CLOCK_MONOTONIC) + nanoseconds);
    if (nanoseconds < 0) pthread_cond_wait(condition, mutex);
    else pthread_cond_timedwait(condition, mutex, &deadline);
}

#endif

#endif

#if !HAS_FUTEX
void raft_condition_signal(void *condition) { pthread_cond_signal(condition); }
void raft_condition_destroy(void *condition) { pthread_cond_destroy(condition); }
#endif
