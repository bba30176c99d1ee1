// For LD_PRELOAD: adds the seconds in the file SHIFTED_CLOCK, a 64-bit integer, to the wall clock. A change applies at once.
// libfaketime changes the environment while it is loaded, and a static Swift program then finds no arguments.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define NEXT(name) ({ static __typeof__(name) *next; next ?: (next = dlsym(RTLD_NEXT, #name)); })

static const volatile int64_t *shift = &(const int64_t){0};

__attribute__((constructor)) static void map(void) {
    int file = open(getenv("SHIFTED_CLOCK") ?: "", O_RDONLY | O_CLOEXEC);
    if ((shift = mmap(NULL, sizeof *shift, PROT_READ, MAP_SHARED, file, 0)) == MAP_FAILED) abort();
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int result = NEXT(clock_gettime)(clock, now);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += *shift;
    return result;
}

int gettimeofday(struct timeval *now, void *zone) {
    int result = NEXT(gettimeofday)(now, zone);
    if (result == 0) now->tv_sec += *shift;
    return result;
}

time_t time(time_t *copy) {
    time_t now = NEXT(time)(NULL) + *shift;
    return copy ? *copy = now : now;
}

// A deadline after 2001 is on the wall clock; the monotonic ones count from the boot.
static struct timespec real(struct timespec deadline) {
    if (deadline.tv_sec > 1000000000 && deadline.tv_sec < INT64_MAX / 2) deadline.tv_sec -= *shift;
    return deadline;
}

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec until = real(*deadline);
    return NEXT(sem_timedwait)(semaphore, &until);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    struct timespec until = real(*deadline);
    return NEXT(pthread_cond_timedwait)(condition, mutex, &until);
}

int timerfd_settime(int timer, int flags, const struct itimerspec *new, struct itimerspec *old) {
    struct itimerspec own = {new->it_interval, flags & TFD_TIMER_ABSTIME ? real(new->it_value) : new->it_value};
    return NEXT(timerfd_settime)(timer, flags, &own, old);
}
