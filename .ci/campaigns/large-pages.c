// Preloaded, it makes a program and its libraries see pages of PAGE_BYTES. The kernel and glibc itself keep theirs.
#define _GNU_SOURCE
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

long __sysconf(int name);

int getpagesize(void) { return PAGE_BYTES; }
long sysconf(int name) { return name == _SC_PAGESIZE ? PAGE_BYTES : __sysconf(name); }

// A kernel would return an error, which a caller might ignore.
static void require_aligned(uintptr_t place) {
    if (place % PAGE_BYTES) abort();
}

void *mmap(void *start, size_t size, int protection, int flags, int file, off_t offset) {
    require_aligned(offset);
    if (!(flags & MAP_FIXED) && size) {
        size = (size + 4095) & -4096;
        char *room = (char *)syscall(SYS_mmap, NULL, size + PAGE_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0L);
        if (room == MAP_FAILED) return room;
        size_t before = -(uintptr_t)room % PAGE_BYTES;
        if (before) munmap(room, before);
        munmap(room + before + size, PAGE_BYTES - before);
        start = room + before;
    }
    require_aligned((uintptr_t)start);
    return (void *)syscall(SYS_mmap, start, size, protection, flags | MAP_FIXED, file, offset);
}
void *mmap64(void *, size_t, int, int, int, off_t) __attribute__((alias("mmap")));

int madvise(void *start, size_t size, int advice) {
    require_aligned((uintptr_t)start);
    return syscall(SYS_madvise, start, size, advice);
}

int msync(void *start, size_t size, int flags) {
    require_aligned((uintptr_t)start);
    return syscall(SYS_msync, start, size, flags);
}
