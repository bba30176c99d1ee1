// Restarts a program within its container. Kubernetes would wait twice as long after each end, up to five minutes.

#include "bodies.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

// 0 between two children.
static _Atomic int child;
static _Atomic bool is_stopping;

static void pass_on(int number) {
    const int error = errno;
    if (number == SIGTERM || number == SIGINT) is_stopping = true;
    const int process = child;
    if (process > 0) kill(process, number);
    errno = error;
}

static bool start_child(char *const *arguments) {
    const int streams[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    int process;
    if (raft_spawn(arguments, NULL, streams, &process) != 0) return false;
    child = process;
    if (is_stopping) kill(process, SIGTERM);
    return true;
}

// Process 1 also inherits all orphans, and must reap them.
static int await_child(void) {
    int status;
    for (int ended; (ended = wait(&status)) != child;)
        if (ended < 0 && errno != EINTR) _exit(1);
    child = 0;
    return status;
}

void raft_supervise(char *const *arguments) {
    if (!start_child(arguments)) return;
    const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
    const struct sigaction action = {.sa_handler = pass_on};
    for (size_t at = 0; at < sizeof numbers / sizeof *numbers; at++) sigaction(numbers[at], &action, NULL);
    for (;;) {
        const int status = await_child();
        if (WIFEXITED(status)) _exit(WEXITSTATUS(status));
        if (!is_stopping) {
            fprintf(stderr, "%s has ended with signal %d, and starts again\n", arguments[0], WTERMSIG(status));
            sleep(1);
        }
        if (is_stopping || !start_child(arguments)) _exit(128 + WTERMSIG(status));
    }
}
