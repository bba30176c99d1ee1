// Tells the library of a trap before the process ends. The signal goes on to the handler that was there before.
//
// The handler is async-signal-safe: the code that has trapped may hold any lock. Whatever allocates runs on the reporter's
// thread, for which the handler waits only a limited time.

#include "bodies.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
    stack_size = 1 << 20,
    // How long the reporter may take if the next start can name the trap without it, and otherwise.
    short_patience_ms = 2000,
    long_patience_ms = 8000,
    // The other threads use this time to answer the caller, tell the other members and hand leaderships over.
    farewell_ms = 300,
    step_ms = 10,
    // For this handler, and then for the earlier one. On a busy machine, Swift's backtrace takes minutes.
    own_deadline_seconds = 15,
    earlier_deadline_seconds = 300,
};

typedef struct {
    raft_trap trap;
    _Atomic bool is_reported;
} request;

static struct sigaction earlier[NSIG];
static void (*_Atomic marker)(raft_trap *);
static void (*_Atomic reporter)(const raft_trap *);
// Threads that trap after so many are only marked. The pipe carries positions in this array.
static request requests[64];
static _Atomic unsigned request_count;
static int requests_pipe[2] = {-1, -1};
static _Atomic int fatal_signal;
// A forked child shares the marks with this process, and must not set them.
static pid_t listening_process;
static pthread_key_t stack_key;
static _Thread_local bool has_stack __attribute__((tls_model("initial-exec")));

static bool is_trap(int number, const siginfo_t *info) {
    if (number == SIGABRT) return info->si_pid == getpid();
    // A signal from another process is no trap.
    return info->si_code > 0;
}

static void unblock(int number) {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, number);
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
}

static void end_process(int unused) {
    const int number = fatal_signal;
    signal(number, SIG_DFL);
    unblock(number);
    raise(number);
    // The kernel discards that signal for process 1.
    _exit(128 + number);
}

static void set_deadline(int number) {
    fatal_signal = number;
    const struct sigaction action = {.sa_handler = end_process, .sa_flags = SA_ONSTACK};
    sigaction(SIGALRM, &action, NULL);
    unblock(SIGALRM);
    alarm(own_deadline_seconds);
}

static void *serve_requests(void *unused) {
    raft_thread_name("raft-traps");
    for (;;) {
        unsigned char position;
        const ssize_t count = read(requests_pipe[0], &position, 1);
        if (count < 0 && errno == EINTR) continue;
        if (count != 1) return NULL;
        reporter(&requests[position].trap);
        requests[position].is_reported = true;
    }
}

static void await_report(raft_trap trap) {
    const unsigned position = request_count++;
    if (position >= sizeof requests / sizeof *requests) return;
    requests[position].trap = trap;
    if (write(requests_pipe[1], &(unsigned char){position}, 1) != 1) return;
    int left = trap.is_named ? short_patience_ms : long_patience_ms;
    for (; left > 0 && !requests[position].is_reported; left -= step_ms) poll(NULL, 0, step_ms);
    poll(NULL, 0, farewell_ms);
}

static void handle(int number, siginfo_t *info, void *context) {
    // The runtime aborts when malloc fails.
    const int error = errno;
    raft_trap trap = {.lacks_memory = error == ENOMEM};
    const bool has_trapped = is_trap(number, info);
    if (has_trapped) marker(&trap);
    // Outside a scope the fault is the program's own business. Its handler may mend it, as a virtual machine does.
    if (trap.scope) {
        set_deadline(number);
        await_report(trap);
        alarm(earlier_deadline_seconds);
    }
    const struct sigaction *next = &earlier[number];
    const bool is_unhandled = next->sa_handler == SIG_DFL || next->sa_handler == SIG_IGN;
    // The next start should still know of a trap. A fault that may be mended is none, and any code can lack memory.
    const bool is_fatal = is_unhandled || (number != SIGSEGV && number != SIGFPE);
    if (has_trapped && !trap.scope && is_fatal && !trap.lacks_memory && getpid() == listening_process) marker(NULL);
    errno = error;
    if (is_unhandled && has_trapped && getpid() == 1) end_process(0);
    if (is_unhandled || next->sa_flags & SA_RESETHAND) {
        // A fault happens again when this handler returns, but a breakpoint need not.
        sigaction(number, next, NULL);
        if (RAFT_DARWIN || info->si_code <= 0 || number == SIGTRAP) raise(number);
        return;
    }
    if (next->sa_flags & SA_NODEFER) unblock(number);
    if (!trap.scope) pthread_sigmask(SIG_BLOCK, &next->sa_mask, NULL);
    if (next->sa_flags & SA_SIGINFO) next->sa_sigaction(number, info, context);
    else next->sa_handler(number);
}

static void free_stack(void *stack) {
    const stack_t none = {.ss_flags = SS_DISABLE, .ss_size = stack_size};
    if (sigaltstack(&none, NULL) == 0) munmap(stack, stack_size);
}

static void install(void) {
    listening_process = getpid();
    pthread_key_create(&stack_key, free_stack);
    uintptr_t thread;
    if (raft_pipe(requests_pipe) == 0) raft_thread_start(stack_size, &thread, NULL, serve_requests);
    const int numbers[] = {SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGFPE};
    const struct sigaction action = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    for (size_t at = 0; at < sizeof numbers / sizeof *numbers; at++)
        sigaction(numbers[at], &action, &earlier[numbers[at]]);
}

void raft_trap_listen(void (*mark)(raft_trap *), void (*report)(const raft_trap *)) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    marker = mark;
    reporter = report;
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
