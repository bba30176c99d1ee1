#include "bodies.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#if RAFT_LINUX
#include <malloc.h>
#elif RAFT_DARWIN
#include <sys/sysctl.h>
#endif

int64_t raft_raise_open_files(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return -1;
    rlim_t most = INT64_MAX;
#if RAFT_DARWIN
    // The kernel accepts a higher limit, but enforces this one.
    int ceiling;
    size_t size = sizeof ceiling;
    if (sysctlbyname("kern.maxfilesperproc", &ceiling, &size, NULL, 0) == 0) most = (rlim_t)ceiling;
#endif
    struct rlimit raised = limit;
    raised.rlim_cur = limit.rlim_max < most ? limit.rlim_max : most;
    if (raised.rlim_cur > limit.rlim_cur && setrlimit(RLIMIT_NOFILE, &raised) == 0) limit = raised;
    return (int64_t)(limit.rlim_cur < most ? limit.rlim_cur : most);
}

int64_t raft_open_files(void) { return sysconf(_SC_OPEN_MAX); }

bool raft_sockets_leave_signals(void) {
    struct sigaction action;
    return RAFT_DARWIN || (sigaction(SIGPIPE, NULL, &action) == 0 && action.sa_handler == SIG_IGN);
}

void raft_trim_memory(void) {
#if RAFT_LINUX && defined(__GLIBC__)
    malloc_trim(0);
#endif
}

void raft_buffer_by_line(void) { setvbuf(stdout, NULL, _IOLBF, 0); }

static void *exit_soon(void *code) {
    struct timespec rest = {.tv_sec = 1};
    while (nanosleep(&rest, &rest) != 0 && errno == EINTR) {}
    _exit((int)(intptr_t)code);
}

static void flush_unlocked_output(void) {
    if (ftrylockfile(stdout) != 0) return;
    fflush(stdout);
    funlockfile(stdout);
}

// A flush of all streams takes the lock of each, and a thread that waits in readLine() keeps that of standard input. Without
// the flush, a program would lose what it has written to its own files.
void raft_exit(int code) {
    // Success promises the whole output, however slow its reader is.
    if (code == 0) flush_unlocked_output();
    pthread_t thread;
    const bool has_deadline = pthread_create(&thread, NULL, exit_soon, (void *)(intptr_t)code) == 0;
    // First, because it may come after a locked stream.
    flush_unlocked_output();
    if (has_deadline) fflush(NULL);
    _exit(code);
}

#ifdef __linux__

// libdispatch installs a handler of its own, which must stay.
void raft_catch_signal(int number) {}

#else

static void do_nothing(int number) {}

// kqueue only observes signals. SIG_IGN would not do: for SIGCHLD it discards the exit codes of children.
void raft_catch_signal(int number) {
    struct sigaction action = {.sa_handler = do_nothing, .sa_flags = SA_RESTART};
    sigaction(number, &action, NULL);
}

#endif
