#include "bodies.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#if RAFT_DARWIN
#include <crt_externs.h>
#include <mach-o/dyld.h>
#include <mach-o/loader.h>
#endif

char *raft_program_path(const char *name) {
    char path[PATH_MAX];
#if RAFT_LINUX
    const ssize_t length = readlink("/proc/self/exe", path, sizeof path);
    if (length > 0) return strndup(path, (size_t)length);
#elif RAFT_DARWIN
    uint32_t size = sizeof path;
    if (_NSGetExecutablePath(path, &size) == 0) return realpath(path, NULL);
#endif
    if (strchr(name, '/')) return realpath(name, NULL);
    for (const char *folder = getenv("PATH"); folder;) {
        const int count = (int)strcspn(folder, ":");
        struct stat status;
        // An empty entry means the current folder.
        const bool fits = snprintf(path, sizeof path, "%.*s%s%s", count, folder, count ? "/" : "", name) < PATH_MAX;
        if (fits && stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, X_OK) == 0) return realpath(path, NULL);
        folder = folder[count] ? folder + count + 1 : NULL;
    }
    return NULL;
}

bool raft_build_id(const char *name, uint8_t *bytes, size_t count) {
#if RAFT_DARWIN
    const struct mach_header_64 *header = _NSGetMachExecuteHeader();
    const struct load_command *command = (const void *)(header + 1);
    for (uint32_t i = 0; i < header->ncmds; i++) {
        if (command->cmd == LC_UUID) {
            memcpy(bytes, ((const struct uuid_command *)command)->uuid, count);
            return true;
        }
        command = (const void *)((const char *)command + command->cmdsize);
    }
    return false;
#else
    // The note NT_GNU_BUILD_ID follows the headers of the file.
    static const char note[] = {3, 0, 0, 0, 'G', 'N', 'U', 0};
    char head[16 << 10];
    char *path = RAFT_LINUX ? strdup("/proc/self/exe") : raft_program_path(name);
    const int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    free(path);
    if (file < 0) return false;
    const ssize_t length = read(file, head, sizeof head);
    close(file);
    const char *found = length > (ssize_t)count ? memmem(head, (size_t)length - count, note, sizeof note) : NULL;
    if (found) memcpy(bytes, found + sizeof note, count);
    return found != NULL;
#endif
}

void *raft_open_library(const char *name, int version) {
    char path[PATH_MAX];
#if RAFT_DARWIN
    // Given a bare name, dyld would search the current folder, but not Homebrew's.
    static const char *const folders[] = {"/usr/lib", "/opt/homebrew/lib", "/usr/local/lib"};
    void *library = NULL;
    for (size_t i = 0; !library && i < sizeof folders / sizeof *folders; i++) {
        snprintf(path, sizeof path, "%s/lib%s.%d.dylib", folders[i], name, version);
        library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    }
    return library;
#else
    snprintf(path, sizeof path, "lib%s.so.%d", name, version);
    return dlopen(path, RTLD_NOW | RTLD_LOCAL);
#endif
}
