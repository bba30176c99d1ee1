#include "bodies.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#if RAFT_DARWIN
// Only a main program can refer to the variable.
#include <crt_externs.h>
#define environ (*_NSGetEnviron())
#else
extern char **environ;
#endif

int raft_pipe(int ends[2]) {
#if RAFT_LINUX
    return pipe2(ends, O_CLOEXEC);
#else
    if (pipe(ends) != 0) return -1;
    for (int i = 0; i < 2; i++) fcntl(ends[i], F_SETFD, FD_CLOEXEC);
    return 0;
#endif
}

// LMDB, and a program that embeds a node, open files without O_CLOEXEC.
static int close_other_files(posix_spawn_file_actions_t *actions, short *flags) {
#if RAFT_DARWIN
    *flags |= POSIX_SPAWN_CLOEXEC_DEFAULT;
    return 0;
#elif RAFT_LINUX && defined(__GLIBC__) && __GLIBC_MINOR__ >= 34
    return posix_spawn_file_actions_addclosefrom_np(actions, 3);
#else
    DIR *files = opendir("/dev/fd");
    if (!files) return errno;
    int error = 0;
    for (struct dirent *entry; !error && (entry = readdir(files));) {
        int file = atoi(entry->d_name);
        if (file > 2 && file != dirfd(files)) error = posix_spawn_file_actions_addclose(actions, file);
    }
    closedir(files);
    return error;
#endif
}

int raft_spawn(char *const *arguments, char *const *variables, const int streams[3], int *process) {
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_init(&attributes);
    sigset_t signals;
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes, &signals);
    sigfillset(&signals);
    posix_spawnattr_setsigdefault(&attributes, &signals);
    short flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP;
    int error = 0;
    for (int file = 0; file < 3 && !error; file++) error = posix_spawn_file_actions_adddup2(&actions, streams[file], file);
    if (!error) error = close_other_files(&actions, &flags);
    if (!error) error = posix_spawnattr_setflags(&attributes, flags);
    if (!error) error = posix_spawnp(process, arguments[0], &actions, &attributes, arguments, variables ? variables : environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}

bool raft_is_stopped(int process) {
    siginfo_t child = {0};
    return waitid(P_PID, (id_t)process, &child, WSTOPPED | WNOHANG | WNOWAIT) == 0 && child.si_code == CLD_STOPPED;
}
