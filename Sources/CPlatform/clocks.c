#include "bodies.h"

#include <pthread.h>
#include <time.h>

static const int64_t second = 1000000000;

static inline struct timespec split(int64_t nanoseconds) {
    return (struct timespec){.tv_sec = nanoseconds / second, .tv_nsec = nanoseconds % second};
}

#if RAFT_DARWIN

// These are mach_continuous_time and mach_absolute_time, in nanoseconds.
int64_t raft_clock(void) { return (int64_t)clock_gettime_nsec_np(CLOCK_MONOTONIC_RAW); }
int64_t raft_awake_clock(void) { return (int64_t)clock_gettime_nsec_np(CLOCK_UPTIME_RAW); }

void raft_condition_init(void *condition) { pthread_cond_init(condition, NULL); }

// A deadline would be on the wall clock, which can be set.
void raft_condition_wait(void *condition, void *mutex, int64_t nanoseconds) {
    struct timespec time = split(nanoseconds);
    pthread_cond_timedwait_relative_np(condition, mutex, &time);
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

void raft_condition_init(void *condition) {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
}

void raft_condition_wait(void *condition, void *mutex, int64_t nanoseconds) {
    struct timespec deadline = split(read_clock(CLOCK_MONOTONIC) + nanoseconds);
    pthread_cond_timedwait(condition, mutex, &deadline);
}

#endif
