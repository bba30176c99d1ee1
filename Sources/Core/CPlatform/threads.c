#include "bodies.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

void raft_mutex_init(void *mutex) {
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
#if RAFT_LINUX && defined(__GLIBC__)
    pthread_mutexattr_settype(&attributes, PTHREAD_MUTEX_ADAPTIVE_NP);
#endif
    pthread_mutex_init(mutex, &attributes);
    pthread_mutexattr_destroy(&attributes);
}

/// Linux on arm64 refuses less than 128 KiB, and Darwin a part of a page.
static size_t valid_stack(size_t size) {
    const long least = sysconf(_SC_THREAD_STACK_MIN);
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    if (least > 0 && size < (size_t)least) size = (size_t)least;
    return (size + page - 1) / page * page;
}

int raft_thread_start(size_t stack, uintptr_t *thread, void *context, void *(*work)(void *)) {
    // Linux takes the default from `ulimit -s`. Darwin's is 512 KiB.
    if (stack == 0 && !RAFT_LINUX) stack = 8 << 20;
    pthread_attr_t attributes;
    int error = pthread_attr_init(&attributes);
    if (error) return error;
    pthread_t started;
    if (stack > 0) error = pthread_attr_setstacksize(&attributes, valid_stack(stack));
    if (!error) error = pthread_create(&started, &attributes, work, context);
    if (!error) *thread = (uintptr_t)started;
    pthread_attr_destroy(&attributes);
    return error;
}

int raft_thread_join(uintptr_t thread) { return pthread_join((pthread_t)thread, NULL); }

uintptr_t raft_thread_id(void) { return (uintptr_t)pthread_self(); }

void raft_thread_name(const char *name) {
    // Both systems refuse a longer name.
    char cut[RAFT_DARWIN ? 64 : 16];
    snprintf(cut, sizeof cut, "%s", name);
#if RAFT_LINUX
    pthread_setname_np(pthread_self(), cut);
#elif RAFT_DARWIN
    pthread_setname_np(cut);
#endif
}

void raft_thread_lower_priority(void) {
#if RAFT_LINUX
    // Elsewhere this would change the whole process.
    (void)!nice(10);
#elif RAFT_DARWIN
    pthread_set_qos_class_self_np(QOS_CLASS_UTILITY, 0);
#endif
}

int64_t raft_thread_reads(void) {
    struct rusage usage;
#if RAFT_LINUX
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_inblock : 0;
#else
    return getrusage(RUSAGE_SELF, &usage) == 0 ? usage.ru_inblock + usage.ru_majflt : 0;
#endif
}

int64_t raft_thread_written_bytes(void) {
#if RAFT_LINUX
    struct rusage usage;
    if (getrusage(RUSAGE_THREAD, &usage) == 0) return usage.ru_oublock * 512;
#endif
    return 0;
}
