// Runs code that may crash, hang or keep a lock in a copy of this process, where none of that matters.

#include "bodies.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#if RAFT_LINUX
#include <sys/syscall.h>
#endif

// The reports are in shared memory, because the program may collect the exit codes of all its children.
typedef struct {
    // Rises after the bytes are written, so a copy that is killed leaves no part of a report.
    _Atomic size_t count;
    unsigned char bytes[];
} reports;

typedef struct {
    reports *shared;
    size_t capacity;
    unsigned seconds;
    void *argument;
    void (*body)(void *);
} job;

// Set only in a copy.
static job own;

void raft_copy_report(const void *bytes, size_t count) {
    if (count > own.capacity - own.shared->count) _exit(0);
    memcpy(own.shared->bytes + own.shared->count, bytes, count);
    own.shared->count += count;
    alarm(own.seconds);
}

// Also the handler of crashes. It never returns, so the frames of the crashed call stay valid.
static void run_body(int unused) {
    own.body(own.argument);
    _exit(0);
}

// glibc has closefrom only since 2.34, and there it aborts on a kernel before 5.9 unless /proc is mounted.
static void close_all_files(void) {
#if RAFT_LINUX && defined(SYS_close_range)
    if (syscall(SYS_close_range, 0, ~0U, 0) == 0) return;
#endif
    // This also frees a descriptor for the list. Counting up to the limit could take minutes.
    for (int file = 0; file < 1024; file++) close(file);
    DIR *files = opendir("/dev/fd");
    if (!files) return;
    for (struct dirent *entry; (entry = readdir(files));) {
        const int file = atoi(entry->d_name);
        if (file != dirfd(files)) close(file);
    }
    closedir(files);
}

// The copy must keep no file locked, print nothing, leave no core file, and run none of the program's handlers.
static void isolate(void) {
    close_all_files();
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    sigset_t blocked;
    sigfillset(&blocked);
    const int numbers[] = {SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGFPE, SIGBUS, SIGALRM};
    for (size_t at = 0; at < sizeof numbers / sizeof *numbers; at++) {
        const struct sigaction action = {.sa_handler = numbers[at] == SIGALRM ? SIG_DFL : run_body, .sa_flags = SA_NODEFER};
        sigaction(numbers[at], &action, NULL);
        sigdelset(&blocked, numbers[at]);
    }
    pthread_sigmask(SIG_SETMASK, &blocked, NULL);
    alarm(own.seconds);
}

long raft_copy_run(void *result, size_t capacity, unsigned seconds, void *argument, void (*body)(void *)) {
    const size_t size = sizeof(reports) + capacity;
    reports *shared = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) return -errno;
    const pid_t child = fork();
    if (child == 0) {
        own = (job){shared, capacity, seconds, argument, body};
        isolate();
        run_body(0);
    }
    long count = -errno;
    if (child > 0) {
        while (waitpid(child, NULL, 0) < 0 && errno == EINTR) continue;
        count = (long)shared->count;
        memcpy(result, shared->bytes, (size_t)count);
    }
    munmap(shared, size);
    return count;
}
