#ifndef SWIFT_RAFT_CFILESTEPS_H
#define SWIFT_RAFT_CFILESTEPS_H

#include <stddef.h>
#include <stdint.h>

// System calls that Swift cannot use directly, and operations on large files that run in steps. Done all at once, they
// would delay the syncs of other files on the same disk.

/// Writes a range of a file from the page cache to disk, and waits for it. Does not make it durable. Returns 0 on
/// success; 1 if the system or the file system does not support this, and nothing was done; or -1 with errno. Never
/// ignore an error: the kernel reports a failed write only once per descriptor, so a later sync would succeed.
int raft_write_back(int descriptor, int64_t offset, int64_t length);

/// Removes a file's name, like unlink(2). The disk space of a large file is freed in steps, on a separate thread, once
/// no one has the file open any more. Returns 0, or -1 with errno.
int raft_remove(const char *path);

/// Raises this process's limit of open files to its hard limit, and returns the new limit; -1 if the system does not
/// report it.
int64_t raft_raise_open_files(void);

/// Writes an identifier of the mounted file system that contains `path`. It differs from those of all other mounts
/// since the machine started, including earlier mounts of the same file system. Returns 0, or -1 if the system provides
/// no identifier.
int raft_mounted_file_system(const char *path, char *text, size_t size);

/// Like pipe(2), but no program that this process starts inherits the ends.
int raft_pipe(int ends[2]);

/// Starts a program from PATH in a process group of its own, with default signal handling and no open files but these
/// standard input, output and error. Returns 0, or an error number.
int raft_spawn(char *const *arguments, char *const *variables, const int streams[3], int *process);

// Faults in mapped files

typedef struct raft_fault_region raft_fault_region;

/// From now on, a fault at these addresses creates the file `flag` unless that is null, prints `message`, and ends the
/// process with exit code 1. Other faults go to the handlers that were installed before. Null if memory is exhausted.
/// Without a message the file is dispensable: zeroed memory replaces its mapping, and the process continues.
raft_fault_region *raft_fault_watch(const void *start, size_t size, const char *message, const char *flag);
void raft_fault_forget(raft_fault_region *region);
/// Attributes every fault and abort of this thread to a region, or to none.
void raft_fault_blame(raft_fault_region *region);

#endif
