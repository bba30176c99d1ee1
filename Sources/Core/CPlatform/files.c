#include "bodies.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

int raft_sync(int file) {
#if RAFT_DARWIN
    // fsync leaves the data in the drive's cache, so it is no fallback for a file system that refuses this.
    if (fcntl(file, F_FULLFSYNC) != -1) return 0;
    const int reason = errno;
    struct stat status;
    if (fstat(file, &status) != 0) return -1;
    const bool is_stored = S_ISREG(status.st_mode) || S_ISDIR(status.st_mode) || S_ISBLK(status.st_mode);
    errno = !is_stored ? EINVAL : reason == EINVAL || reason == ENOTTY ? ENOTSUP : reason;
    return -1;
#else
    return fsync(file);
#endif
}

int raft_sync_data(int file) {
#if RAFT_LINUX
    return fdatasync(file);
#else
    return raft_sync(file);
#endif
}

int raft_sync_mapped(int file, void *start, size_t size) {
    // Only on Linux does a sync of the file include the changes in its mappings.
    if (!RAFT_LINUX && size > 0 && msync(start, size, MS_SYNC) != 0) return -1;
    return raft_sync(file);
}

int raft_write_back(int file, int64_t offset, int64_t length) {
#if RAFT_LINUX
    int result;
    do {
        result = sync_file_range(
            file, offset, length, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
    } while (result != 0 && errno == EINTR);
    return result != 0 && (errno == ENOSYS || errno == EINVAL || errno == ESPIPE) ? 1 : result;
#else
    return 1;
#endif
}

int raft_allocate(int file, int64_t length) {
    // On a file system without fallocate, glibc reads and writes each block instead. A descriptor that cannot do that is
    // refused everywhere, so that the mistake shows in any test.
    if ((fcntl(file, F_GETFL) & O_ACCMODE) != O_RDWR) return EBADF;
#if RAFT_DARWIN
    struct stat status;
    if (fstat(file, &status) != 0) return errno;
    // F_PREALLOCATE adds to the space that the file has, and leaves its length alone.
    fstore_t more = {.fst_flags = F_ALLOCATEALL, .fst_posmode = F_PEOFPOSMODE, .fst_length = length - status.st_blocks * 512};
    if (more.fst_length > 0 && fcntl(file, F_PREALLOCATE, &more) == -1) return errno;
    return status.st_size >= length || ftruncate(file, length) == 0 ? 0 : errno;
#else
    return posix_fallocate(file, 0, length);
#endif
}

void raft_evict(int file, int64_t length) {
#if RAFT_DARWIN
    struct stat status;
    if (fstat(file, &status) != 0) return;
    const size_t size = (size_t)(length > 0 && length < status.st_size ? length : status.st_size);
    void *start = mmap(NULL, size, PROT_READ, MAP_SHARED, file, 0);
    if (start == MAP_FAILED) return;
    msync(start, size, MS_SYNC | MS_INVALIDATE);
    munmap(start, size);
#else
    posix_fadvise(file, 0, length, POSIX_FADV_DONTNEED);
#endif
}
