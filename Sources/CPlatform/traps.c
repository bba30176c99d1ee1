// Tells the library of a trap before the process ends. The signal goes on to the handler that was there before.

#include "bodies.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { stack_size = 1 << 20, patience_seconds = 10 };

static struct sigaction earlier[NSIG];
static void (*_Atomic listener)(bool);
static pthread_key_t stack_key;
static _Thread_local bool has_stack __attribute__((tls_model("initial-exec")));

static bool is_trap(int number, const siginfo_t *info) {
    if (number == SIGABRT) return info->si_pid == getpid();
    // A signal from another process is no trap.
    return info->si_code > 0;
}

static void handle(int number, siginfo_t *info, void *context) {
    // The runtime aborts when malloc fails.
    const bool lacks_memory = errno == ENOMEM;
    if (is_trap(number, info)) {
        // The listener allocates and takes locks, which the code that has trapped may hold.
        signal(SIGALRM, SIG_DFL);
        alarm(patience_seconds);
        listener(lacks_memory);
        alarm(0);
    }
    const struct sigaction *next = &earlier[number];
    if (next->sa_handler == SIG_DFL || next->sa_handler == SIG_IGN || next->sa_flags & SA_RESETHAND) {
        // A fault happens again when this handler returns, but a breakpoint need not.
        sigaction(number, next, NULL);
        if (RAFT_DARWIN || info->si_code <= 0 || number == SIGTRAP) raise(number);
    } else if (next->sa_flags & SA_SIGINFO) {
        next->sa_sigaction(number, info, context);
    } else {
        next->sa_handler(number);
    }
}

static void free_stack(void *stack) {
    const stack_t none = {.ss_flags = SS_DISABLE, .ss_size = stack_size};
    if (sigaltstack(&none, NULL) == 0) munmap(stack, stack_size);
}

static void install(void) {
    pthread_key_create(&stack_key, free_stack);
    const int numbers[] = {SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGFPE};
    const struct sigaction action = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    for (size_t at = 0; at < sizeof numbers / sizeof *numbers; at++)
        sigaction(numbers[at], &action, &earlier[numbers[at]]);
}

void raft_trap_listen(void (*on_trap)(bool)) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    listener = on_trap;
    pthread_once(&once, install);
}

void raft_trap_prepare_thread(void) {
    if (has_stack) return;
    has_stack = true;
    stack_t stack;
    if (sigaltstack(NULL, &stack) != 0 || !(stack.ss_flags & SS_DISABLE)) return;
    void *memory = mmap(NULL, stack_size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) return;
    stack = (stack_t){.ss_sp = memory, .ss_size = stack_size};
    if (sigaltstack(&stack, NULL) == 0) pthread_setspecific(stack_key, memory);
    else munmap(memory, stack_size);
}
