#ifndef SWIFT_RAFT_CPLATFORM_H
#define SWIFT_RAFT_CPLATFORM_H

// Everything that differs between operating systems; see docs/reference/platforms.md.
//
// Include no header of the C library here. Swift would attribute its declarations to this module, also in the programs
// of users.
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// The bodies in use: "linux", "darwin" or "posix".
const char *raft_platform(void);

/// What only some systems offer.
typedef enum {
    /// The threads of other libraries, such as those that run tasks, have megabytes of stack.
    RAFT_LARGE_STACKS,
    RAFT_MOUNT_ID,
    /// CDropUnsynced can be preloaded.
    RAFT_POWER_CUTS,
    /// /proc and /sys/fs/cgroup describe the process.
    RAFT_PROC_FILES,
    RAFT_SOCKET_PROGRESS,
    RAFT_STEPWISE_REMOVAL,
    RAFT_THREAD_NAMES,
    RAFT_THREAD_PRIORITIES,
    RAFT_WRITE_BACK,
} raft_ability;

bool raft_has(raft_ability ability);

// Time, in nanoseconds

/// A clock that cannot be set, and continues while the machine sleeps. Leases rely on both.
int64_t raft_clock(void);
/// A clock that cannot be set, and may stop while the machine sleeps.
int64_t raft_awake_clock(void);
/// The time since 1970. It can be set, and so can jump.
int64_t raft_wall_clock(void);

/// Initializes a condition variable in the memory of a `pthread_cond_t`. Use it only with the next three functions.
void raft_condition_init(void *condition);
/// Like pthread_cond_wait, but for at most this time of `raft_awake_clock`; without a limit if it is negative.
void raft_condition_wait(void *condition, void *mutex, int64_t nanoseconds);
void raft_condition_signal(void *condition);
void raft_condition_destroy(void *condition);

// Threads

/// Initializes a `pthread_mutex_t`. Where possible, a thread tries it for a moment before it sleeps: our locks are held
/// for much less time than sleeping and waking take.
void raft_mutex_init(void *mutex);

/// Starts a thread, which must be joined or detached. Its stack has at least `stack` bytes; 0 means what is usual on
/// Linux. Returns 0, or an error number.
int raft_thread_start(size_t stack, uintptr_t *thread, void *context, void *(*work)(void *));
int raft_thread_join(uintptr_t thread);
/// The calling thread; never 0.
uintptr_t raft_thread_id(void);
/// Names the calling thread for debuggers. Linux keeps 15 bytes.
void raft_thread_name(const char *name);
/// Lowers the priority of the calling thread, and never that of others.
void raft_thread_lower_priority(void);
/// A count that grows when the calling thread reads from a disk. Except on Linux, all threads add to it.
int64_t raft_thread_reads(void);
/// How much the calling thread has written to files, also through mappings; 0 without RAFT_WRITE_BACK.
int64_t raft_thread_written_bytes(void);

/// Calls `work` on one of the threads that run Swift's default pool.
void raft_run_on_pool(void *context, void (*work)(void *));

/// Tells the processor that this thread only waits, so that another thread on the same core runs at full speed.
static inline void raft_pause(void) {
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("isb");
#endif
}

/// Begins to load this memory into the cache. The address need not be valid.
static inline void raft_prefetch(const void *address, long size) {
    for (long offset = 0; offset < size; offset += 64) __builtin_prefetch((const char *)address + offset, 1);
}

/// Gives the free pages of `malloc` back to the system, where it does not do so itself.
void raft_trim_memory(void);

// Files

/// Makes a file or directory survive a power cut. Returns 0, or -1 with errno, which is EINVAL for a pipe or terminal.
int raft_sync(int file);
/// Like `raft_sync`, but may leave out metadata that reading does not need.
int raft_sync_data(int file);
/// Like `raft_sync`, for a file that was changed through this shared mapping.
int raft_sync_mapped(int file, void *start, size_t size);

/// Reserves disk space for the first bytes of a file, and extends it if it is shorter. The file must be open for reading and
/// writing. Returns 0, or an error number.
int raft_allocate(int file, int64_t length);

/// Asks the system to drop the first bytes of a file from its cache; 0 means all.
void raft_evict(int file, int64_t length);

/// Writes a range of a file from the page cache to disk, and waits for it. Does not make it durable. Returns 0 on
/// success; 1 if the system or the file system does not support this, and nothing was done; or -1 with errno. Never
/// ignore an error: the kernel reports a failed write only once per descriptor, so a later sync would succeed.
int raft_write_back(int file, int64_t offset, int64_t length);

/// Removes a file's name, like unlink(2). With RAFT_STEPWISE_REMOVAL, a separate thread frees the space of a large file
/// in steps, once no one has the file open any more. Returns 0, or -1 with errno.
int raft_remove(const char *path);

/// Raises this process's limit of open files to its hard limit, and returns the new limit; -1 if the system does not
/// report it.
int64_t raft_raise_open_files(void);
/// The present limit of open files; -1 if it is not known.
int64_t raft_open_files(void);
/// Whether SwiftNIO's first socket leaves the dispositions of signals as they are. On Linux it ignores SIGPIPE.
bool raft_sockets_leave_signals(void);

/// Writes an identifier of the mounted file system that contains `path`. It differs from those of all other mounts
/// since the machine started, including earlier mounts of the same file system. Returns 0, or -1 if the system provides
/// no identifier.
int raft_mounted_file_system(const char *path, char *text, size_t size);

// Sockets

/// Constants whose type, value or name differs between systems.
extern const int RAFT_SOCK_STREAM, RAFT_SOCK_DGRAM;
extern const int RAFT_TCP_NOTSENT_LOWAT, RAFT_TCP_KEEPIDLE, RAFT_TCP_KEEPINTVL, RAFT_TCP_KEEPCNT;

/// Returns a stream socket that does not block and is not inherited, or -1 with errno.
int raft_socket(int family);
/// The milliseconds since the kernel last sent data on a TCP connection; -1 if it does not tell.
int64_t raft_socket_idle(int file);

// This program

/// The absolute path of this program, which the caller frees, or null. If the system does not tell, `name`, the first
/// word of the command line, is looked up as a shell would.
char *raft_program_path(const char *name);
/// Copies the first bytes, at most 8, of the linker's hash of this program. False if there is none.
bool raft_build_id(const char *name, uint8_t *bytes, size_t count);
/// Combines the linker's hashes of this program and of all loaded libraries with Swift code. Returns 0 if one has no hash,
/// or the system does not tell.
uint64_t raft_code_id(void);
/// The position of an address in the program or library that contains it, which is the same at each start; 0 if there is none.
uintptr_t raft_code_offset(uintptr_t address);
/// Opens a shared library for dlsym: "z" and 1 mean libz.so.1 or libz.1.dylib. Null if it is not installed.
void *raft_open_library(const char *name, int version);
/// Makes the standard output write each line at once.
void raft_buffer_by_line(void);
/// Flushes the streams of the C library without waiting for their locks for more than a second, and ends the process without its exit handlers.
__attribute__((noreturn)) void raft_exit(int code);
/// Call this before a dispatch source is made for a signal, so that the signal does not also end the process.
void raft_catch_signal(int number);

// Other programs

/// Like pipe(2), but no program that this process starts inherits the ends.
int raft_pipe(int ends[2]);

/// Starts a program from PATH in a process group of its own, with default signal handling and no open files but these
/// standard input, output and error. Null variables mean those of this process. Returns 0, or an error number.
int raft_spawn(char *const *arguments, char *const *variables, const int streams[3], int *process);

/// Whether a signal has stopped this child process.
bool raft_is_stopped(int process);

// Faults in mapped files

typedef struct raft_fault_region raft_fault_region;

/// From now on, a fault at these addresses creates the file `flag` unless that is null, prints `message`, and ends the
/// process with exit code 1. Other faults go to the handlers that were installed before. Null if memory is exhausted.
/// Without a message the file is dispensable: zeroed memory replaces its mapping, and the process continues.
raft_fault_region *raft_fault_watch(const void *start, size_t size, const char *message, const char *flag);
void raft_fault_forget(raft_fault_region *region);
/// Attributes every fault and abort of this thread to a region, or to none.
void raft_fault_blame(raft_fault_region *region);

typedef struct {
    bool lacks_memory;
    /// Whether the next start can name the trap without a report.
    bool is_named;
    /// What the thread was running; null if there is nothing to report.
    void *scope;
    /// The answers that the thread has collected.
    void *wakeups;
} raft_trap;

/// Calls `mark` in the signal handler of a thread that traps, aborts or overflows its stack. Then calls `report` on another
/// thread. The process ends even if they do not return.
void raft_trap_listen(void (*mark)(raft_trap *), void (*report)(const raft_trap *));
/// Gives this thread a stack for the handler, unless it has one. Call it after `raft_trap_listen`.
void raft_trap_prepare_thread(void);

/// Calls `body` in a copy of this process that has only the calling thread, and waits for it. After a crash, the copy calls
/// `body` again. It ends when a call returns, or after `seconds` without a report. Returns the number of reported bytes in
/// `result`, or a negated error number if there is no copy.
long raft_copy_run(void *result, size_t capacity, unsigned seconds, void *argument, void (*body)(void *));
/// Appends to the result of such a copy. Ends the copy if the bytes do not fit.
void raft_copy_report(const void *bytes, size_t count);

/// Runs a program as a child, passes SIGTERM, SIGINT, SIGHUP, SIGUSR1 and SIGUSR2 on, and starts it again a second after a
/// signal has ended it. Exits when the child exits, with its code. Returns only if the child cannot be started at all.
void raft_supervise(char *const *arguments);

#endif
