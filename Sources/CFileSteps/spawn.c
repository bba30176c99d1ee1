#define _GNU_SOURCE
#include "CFileSteps.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <unistd.h>

int raft_pipe(int ends[2]) { return pipe2(ends, O_CLOEXEC); }

// LMDB, and a program that embeds a node, open files without O_CLOEXEC.
static int close_other_files(posix_spawn_file_actions_t *actions) {
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 34
    return posix_spawn_file_actions_addclosefrom_np(actions, 3);
#else
    DIR *files = opendir("/proc/self/fd");
    if (!files) return errno;
    int error = 0;
    for (struct dirent *entry; !error && (entry = readdir(files));) {
        int file = atoi(entry->d_name);
        if (file > 2) error = posix_spawn_file_actions_addclose(actions, file);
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
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
    int error = 0;
    for (int file = 0; file < 3 && !error; file++) error = posix_spawn_file_actions_adddup2(&actions, streams[file], file);
    if (!error) error = close_other_files(&actions);
    if (!error) error = posix_spawnp(process, arguments[0], &actions, &attributes, arguments, variables);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}
