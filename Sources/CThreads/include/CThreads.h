#ifndef RAFT_THREADS_H
#define RAFT_THREADS_H

/// The values are those of libdispatch's global queues.
typedef enum { RAFT_POOL_LOW = -2, RAFT_POOL_MEDIUM = 0, RAFT_POOL_HIGH = 2 } raft_pool_priority;

/// Calls `work` on one of the threads that run Swift's default pool, after at least this time.
void raft_run_on_pool(raft_pool_priority priority, long nanoseconds, void *context, void (*work)(void *));

/// Tells the processor that this thread only waits, so that another thread on the same core runs at full speed.
static inline void raft_pause(void) {
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("isb");
#endif
}

/// Begins to load this memory into the cache. The address need not be valid.
static inline void raft_prefetch(const void *address, long size) {
    for (long offset = 0; offset < size; offset += 64) __builtin_prefetch((const char *)address + offset, 1);
}

/// The size of a block from `malloc`. Swift's Glibc module lacks this function.
long raft_allocated_size(void *block);

#endif
