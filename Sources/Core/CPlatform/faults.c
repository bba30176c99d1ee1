// Turns a fault in a mapped file into a message. The handler takes no lock, so regions are reused but never freed.

#include "bodies.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct raft_fault_region {
    _Atomic uintptr_t start, size;
    char *message, *flag;
    raft_fault_region *next, *next_unused;
};

static struct sigaction earlier[NSIG];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static raft_fault_region *_Atomic regions;
static raft_fault_region *unused;
static _Thread_local raft_fault_region *volatile blamed __attribute__((tls_model("initial-exec")));

static raft_fault_region *cause(int number, const siginfo_t *info) {
    // A signal from another process says nothing about the files.
    if (info->si_code <= 0) return number == SIGABRT && info->si_pid == getpid() ? blamed : NULL;
    for (raft_fault_region *region = regions; region; region = region->next)
        if ((uintptr_t)info->si_addr - region->start < region->size) return region;
    return blamed;
}

static void handle(int number, siginfo_t *info, void *context) {
    const raft_fault_region *region = cause(number, info);
    if (region && !region->message) {
        const int flags = MAP_FIXED | MAP_PRIVATE | MAP_ANONYMOUS;
        if (mmap((void *)region->start, region->size, PROT_READ | PROT_WRITE, flags, -1, 0) != MAP_FAILED) return;
    } else if (region) {
        if (region->flag) close(open(region->flag, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        (void)!write(STDERR_FILENO, region->message, strlen(region->message));
        _exit(1);
    }
    const struct sigaction *next = &earlier[number];
    if (next->sa_handler == SIG_DFL || next->sa_handler == SIG_IGN || next->sa_flags & SA_RESETHAND) {
        // A fault happens again when this handler returns. Darwin reports a signal that was sent like a fault.
        sigaction(number, next, NULL);
        if (RAFT_DARWIN || info->si_code <= 0) raise(number);
    } else if (next->sa_flags & SA_SIGINFO) {
        next->sa_sigaction(number, info, context);
    } else {
        next->sa_handler(number);
    }
}

static void install(int number) {
    struct sigaction action = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigaction(number, &action, &earlier[number]);
}

static void install_bus(void) { install(SIGBUS); }

static void install_others(void) {
    install(SIGSEGV);
    install(SIGABRT);
    install(SIGFPE);
}

raft_fault_region *raft_fault_watch(const void *start, size_t size, const char *message, const char *flag) {
    static pthread_once_t bus = PTHREAD_ONCE_INIT, others = PTHREAD_ONCE_INIT;
    pthread_once(&bus, install_bus);
    if (message) pthread_once(&others, install_others);
    pthread_mutex_lock(&lock);
    raft_fault_region *region = unused;
    if (region) {
        unused = region->next_unused;
    } else if ((region = calloc(1, sizeof *region))) {
        region->next = regions;
        regions = region;
    }
    pthread_mutex_unlock(&lock);
    if (!region) return NULL;
    region->message = message ? strdup(message) : NULL;
    region->flag = flag ? strdup(flag) : NULL;
    if (message && !region->message) {
        raft_fault_forget(region);
        return NULL;
    }
    region->start = (uintptr_t)start;
    region->size = size;
    return region;
}

void raft_fault_forget(raft_fault_region *region) {
    if (!region) return;
    region->size = 0;
    free(region->message);
    free(region->flag);
    pthread_mutex_lock(&lock);
    region->next_unused = unused;
    unused = region;
    pthread_mutex_unlock(&lock);
}

void raft_fault_blame(raft_fault_region *region) { blamed = region; }
