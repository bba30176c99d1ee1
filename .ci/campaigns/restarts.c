// Pauses threads at random before they take a lock and after they release it. A use after free between threads needs
// such a gap, which the scheduler seldom leaves. The linker puts these functions before those of the C library.
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

int __real_pthread_mutex_lock(pthread_mutex_t *mutex);
int __real_pthread_mutex_unlock(pthread_mutex_t *mutex);

static unsigned seed;
static atomic_uint thread_count;

__attribute__((constructor)) static void read_seed(void) { seed = (unsigned)strtoul(getenv("RAFT_SEED") ?: "0", NULL, 10); }

static void maybe_pause(void) {
    static _Thread_local unsigned state, remaining, rarity;
    if (state == 0) state = seed + 0x9E3779B9u * ++thread_count;
    // The rate changes now and then, so that some threads are slow while others run at full speed.
    if (remaining-- == 0) {
        remaining = 1000;
        rarity = 16u << rand_r(&state) % 8;
    }
    if (rand_r(&state) % rarity != 0) return;
    const int error = errno;
    nanosleep(&(struct timespec){.tv_nsec = 32000L << rand_r(&state) % 8}, NULL);  // Up to 4 ms.
    errno = error;
}

int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex) {
    maybe_pause();
    return __real_pthread_mutex_lock(mutex);
}

int __wrap_pthread_mutex_unlock(pthread_mutex_t *mutex) {
    const int result = __real_pthread_mutex_unlock(mutex);
    maybe_pause();
    return result;
}
