// Runs code that may crash, hang or keep a lock in a copy of this process, where none of that matters.

#include "bodies.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#if RAFT_LINUX
#include <sys/syscall.h>
#endif

// The result is in shared memory, because the program may collect the exit codes of all its children.
typedef struct {
    size_t capacity;
    long count;
    unsigned char bytes[];
} answer;

// Set only in a copy.
static answer *own_answer;

void raft_copy_finish(const void *bytes, size_t count) {
    if (count > own_answer->capacity) count = 0;
    if (count > 0) memcpy(own_answer->bytes, bytes, count);
    own_answer->count = (long)count;
    _exit(0);
}

static void finish_after_crash(int unused) { raft_copy_finish(NULL, 0); }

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

// The copy must keep no file locked, print nothing, and run none of the program's handlers.
static void isolate(unsigned seconds) {
    close_all_files();
    sigset_t blocked;
    sigfillset(&blocked);
    const int numbers[] = {SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGFPE, SIGBUS, SIGALRM};
    for (size_t at = 0; at < sizeof numbers / sizeof *numbers; at++) {
        signal(numbers[at], numbers[at] == SIGALRM ? SIG_DFL : finish_after_crash);
        sigdelset(&blocked, numbers[at]);
    }
    pthread_sigmask(SIG_SETMASK, &blocked, NULL);
    alarm(seconds);
}

long raft_copy_run(void *result, size_t capacity, unsigned seconds, void *argument, void (*body)(void *)) {
    const size_t size = sizeof(answer) + capacity;
    answer *shared = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) return -1;
    shared->capacity = capacity;
    shared->count = -1;
    const pid_t child = fork();
    if (child == 0) {
        own_answer = shared;
        isolate(seconds);
        body(argument);
        raft_copy_finish(NULL, 0);
    }
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR) continue;
    const long count = shared->count;
    if (count > 0) memcpy(result, shared->bytes, (size_t)count);
    munmap(shared, size);
    return count;
}
