// Identifies the code that is loaded. It reads only memory, because the files may have been replaced since the start.

#include "bodies.h"

#if RAFT_LINUX

#include <link.h>
#include <string.h>

static bool contains(const struct dl_phdr_info *image, uintptr_t address) {
    for (const ElfW(Phdr) *part = image->dlpi_phdr; part < image->dlpi_phdr + image->dlpi_phnum; part++) {
        if (part->p_type == PT_LOAD && address - image->dlpi_addr - part->p_vaddr < part->p_memsz) return true;
    }
    return false;
}

// Other libraries come and go, such as those for name lookups, and define no type.
static bool names_swift_runtime(const struct dl_phdr_info *image) {
    uintptr_t names = 0;
    size_t size = 0;
    for (const ElfW(Phdr) *part = image->dlpi_phdr; part < image->dlpi_phdr + image->dlpi_phnum; part++) {
        if (part->p_type != PT_DYNAMIC) continue;
        for (const ElfW(Dyn) *entry = (const void *)(image->dlpi_addr + part->p_vaddr); entry->d_tag != DT_NULL; entry++) {
            if (entry->d_tag == DT_STRTAB) names = entry->d_un.d_ptr;
            if (entry->d_tag == DT_STRSZ) size = entry->d_un.d_val;
        }
    }
    // The loader relocates this address only in a writable section.
    if (!contains(image, names)) names += image->dlpi_addr;
    return contains(image, names) && memmem((const void *)names, size, "swift_", 6) != NULL;
}

// The FNV-1a hash of the note NT_GNU_BUILD_ID; 0 if there is none.
static uint64_t hash_build_id(const struct dl_phdr_info *image) {
    for (const ElfW(Phdr) *part = image->dlpi_phdr; part < image->dlpi_phdr + image->dlpi_phnum; part++) {
        if (part->p_type != PT_NOTE || !contains(image, image->dlpi_addr + part->p_vaddr)) continue;
        const unsigned char *notes = (const void *)(image->dlpi_addr + part->p_vaddr);
        const size_t padding = part->p_align == 8 ? 7 : 3;
        for (size_t at = 0; at + sizeof(ElfW(Nhdr)) <= part->p_memsz;) {
            const ElfW(Nhdr) *note = (const void *)(notes + at);
            const size_t start = (at + sizeof *note + note->n_namesz + padding) & ~padding;
            const size_t end = start + note->n_descsz;
            if (end > part->p_memsz) break;
            if (note->n_type == NT_GNU_BUILD_ID && note->n_namesz == 4 && memcmp(note + 1, "GNU", 4) == 0 && end > start) {
                uint64_t hash = 0xCBF29CE484222325;
                for (size_t byte = start; byte < end; byte++) hash = (hash ^ notes[byte]) * 0x100000001B3;
                return hash;
            }
            at = (end + padding) & ~padding;
        }
    }
    return 0;
}

static int add_image(struct dl_phdr_info *image, size_t size, void *argument) {
    uint64_t *sum = argument;
    // The program comes first. It, or the library with this function, may have the runtime linked statically.
    const bool has_swift = *sum == 0 || contains(image, (uintptr_t)add_image) || names_swift_runtime(image);
    if (!has_swift) return 0;
    const uint64_t hash = hash_build_id(image);
    *sum += hash;
    return hash == 0;
}

uint64_t raft_code_id(void) {
    uint64_t sum = 0;
    return dl_iterate_phdr(add_image, &sum) == 0 ? sum : 0;
}

static int subtract_base(struct dl_phdr_info *image, size_t size, void *argument) {
    uintptr_t *address = argument;
    if (!contains(image, *address)) return 0;
    *address -= image->dlpi_addr;
    return 1;
}

uintptr_t raft_code_offset(uintptr_t address) { return dl_iterate_phdr(subtract_base, &address) ? address : 0; }

#else

uint64_t raft_code_id(void) { return 0; }
uintptr_t raft_code_offset(uintptr_t address) { return 0; }

#endif
