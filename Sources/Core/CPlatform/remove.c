#include "bodies.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#if RAFT_LINUX

/// A file system frees all blocks of a file at once. If it also reports each freed block to the disk (mount option
/// discard), every sync waits for that: 90 ms for 64 MiB, 230 ms for 256 MiB, but no measurable time for steps of up to
/// 8 MiB.
static const off_t step = 2 << 20;
/// How long to wait for others to close the file, and the longest pause between two checks, in microseconds.
static const int64_t patience = 3600 * INT64_C(1000000);
static const int64_t longest_pause = 5 * 1000000;

/// Frees one file at a time: two at once would delay other disk operations twice as much.
static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;

static void shrink(int file) {
    struct stat status;
    if (fstat(file, &status) != 0) return;
    pthread_mutex_lock(&turn);
    for (off_t size = status.st_size - step; size > 0 && ftruncate(file, size) == 0; size -= step) {}
    pthread_mutex_unlock(&turn);
}

static void *give_back(void *argument) {
    pthread_detach(pthread_self());
    int file = (int)(intptr_t)argument;
    int64_t pause = 10000;
    for (int64_t waited = 0; waited < patience; waited += pause) {
        struct stat status;
        // The file has another name, so it must be kept.
        if (fstat(file, &status) != 0 || status.st_nlink > 0) break;
        // The kernel grants a write lease only if no other descriptor is open, so no one can read the file any more.
        // The lease is released at once: if another process opened the file through /proc, this process would get a
        // signal. SIGURG is chosen because it does not end the process.
        if (fcntl(file, F_SETSIG, SIGURG) == 0 && fcntl(file, F_SETLEASE, F_WRLCK) == 0) {
            fcntl(file, F_SETLEASE, F_UNLCK);
            shrink(file);
            break;
        }
        if (errno != EAGAIN) break;
        pause = pause * 2 < longest_pause ? pause * 2 : longest_pause;
        struct timespec time = {pause / 1000000, pause % 1000000 * 1000};
        nanosleep(&time, NULL);
    }
    // The rest is freed at once when the last descriptor is closed.
    close(file);
    return NULL;
}

int raft_remove(const char *path) {
    struct stat status;
    int file = -1;
    if (lstat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_nlink == 1 && status.st_size > step) {
        file = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    }
    if (unlink(path) != 0) {
        int reason = errno;
        if (file >= 0) close(file);
        errno = reason;
        return -1;
    }
    if (file < 0) return 0;
    uintptr_t thread;
    if (raft_thread_start(64 << 10, &thread, (void *)(intptr_t)file, give_back) != 0) close(file);
    return 0;
}

#else

int raft_remove(const char *path) { return unlink(path); }

#endif
