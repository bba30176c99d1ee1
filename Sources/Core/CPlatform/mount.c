#include "bodies.h"

#if RAFT_LINUX

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

/// Each mounted ext4, XFS or F2FS has its own directory in sysfs, whose inode number is never reused (kernfs_new_node).
/// All containers see the same directory, so a node that restarts in a new container gets the same identifier.
static int by_sysfs(const char *path, char *text, size_t size) {
    static const struct { unsigned long magic; const char *name; } types[] = {
        {0xEF53, "ext4"}, {0x58465342, "xfs"}, {0xF2F52010, "f2fs"},
    };
    struct stat status;
    struct statfs system;
    char link[64], target[1024], folder[1100];
    if (stat(path, &status) != 0 || statfs(path, &system) != 0) return -1;
    snprintf(link, sizeof link, "/sys/dev/block/%u:%u", major(status.st_dev), minor(status.st_dev));
    ssize_t length = readlink(link, target, sizeof target - 1);
    if (length <= 0) return -1;
    target[length] = 0;
    const char *slash = strrchr(target, '/');
    const char *device = slash ? slash + 1 : target;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (types[i].magic != (unsigned long)system.f_type) continue;
        snprintf(folder, sizeof folder, "/sys/fs/%s/%s", types[i].name, device);
        if (stat(folder, &status) != 0) return -1;
        snprintf(text, size, "%s-%llu", types[i].name, (unsigned long long)status.st_ino);
        return 0;
    }
    return -1;
}

/// The unique mount id, which is never reused (Linux 6.8 and later). A newly created container has new ones.
static int by_mount(const char *path, char *text, size_t size) {
#ifdef SYS_statx
    // The kernel's layout of `struct statx`: the C library's definition may be older.
    struct { uint32_t mask; uint8_t before[140]; uint64_t mount; uint8_t behind[104]; } status;
    const unsigned unique = 0x4000;
    memset(&status, 0, sizeof status);
    if (syscall(SYS_statx, AT_FDCWD, path, 0, unique, &status) != 0 || !(status.mask & unique)) return -1;
    snprintf(text, size, "mount-%llu", (unsigned long long)status.mount);
    return 0;
#else
    return -1;
#endif
}

int raft_mounted_file_system(const char *path, char *text, size_t size) {
    return by_sysfs(path, text, size) == 0 ? 0 : by_mount(path, text, size);
}

#else

int raft_mounted_file_system(const char *path, char *text, size_t size) { return -1; }

#endif
