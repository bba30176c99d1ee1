// LMDB's file formats on a little-endian machine with 64 bits. The values in which they differ are in formats.c.

#include <string.h>

#include "CChecksum.h"
#include "CIndexPages.h"

_Static_assert(sizeof(size_t) == 8 && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "LMDB's pages have another layout");

#define INLINE static inline __attribute__((always_inline))
#define NO_PAGE UINT64_MAX

/// The end of a page's header. Before it are the page's number and, in format 3, the transaction that wrote the page.
typedef struct {
    uint16_t pad, flags, lower, upper, offsets[];
} page_t;
enum { page_branch = 1, page_leaf = 2, page_overflow = 4, page_kinds = 0x67, maximum_depth = 64 };

/// In a branch, the first three fields are the number of a child. In a leaf, the first two are the size of the value.
typedef struct {
    uint16_t low, high, flags, key_size;
    uint8_t key[];
} node_t;
enum { node_overflows = 1, node_has_tree = 2 };

typedef struct __attribute__((packed)) {
    uint32_t pad;
    uint16_t flags, depth;
    uint64_t branch_pages, leaf_pages, overflow_pages, rows, root;
} tree_t;
enum { tree_has_lists = 4, tree_has_numbers = 8 };

/// Follows the header of pages 0 and 1.
typedef struct __attribute__((packed, may_alias)) {
    uint32_t magic, version;
    uint64_t address, map_bytes;
    tree_t free, tables;
    uint64_t last_page, transaction;
} meta_t;
static const uint32_t meta_magic = 0xBEEFC0DE;
enum { short_header = 16, long_header = 24 };
_Static_assert(long_header + sizeof(meta_t) == raft_meta_bytes, "");

/// Where a large value is. Format 1 has only `first`.
typedef struct __attribute__((packed, may_alias)) {
    uint64_t first, transaction, span;
} link_t;

/// The state of a seal: the kind of the page, and whether the newest version uses it. A freed page keeps its checksum for
/// older readers. No single bit turns one state into another.
enum { seal_tree = 0x0F, seal_overflow = 0xF0, seal_kinds = 0xFF, seal_used = 0xFF00 };

INLINE const meta_t *meta_at(const raft_pages *p, unsigned n) { return (const void *)(p->metas[n] + p->format.header_bytes); }
INLINE const meta_t *meta_of(const raft_pages *p) { return meta_at(p, p->transaction & 1); }
INLINE const uint8_t *start_of(const raft_pages *p, uint64_t n) { return p->map + n * p->page_bytes; }

INLINE const page_t *page_from(const raft_pages *p, const uint8_t *start) {
    return (const void *)(start + p->format.header_bytes - sizeof(page_t));
}

INLINE const page_t *page_at(const raft_pages *p, uint64_t n) { return page_from(p, start_of(p, n)); }
INLINE const uint8_t *start_around(const raft_pages *p, const void *at) { return (const void *)((uintptr_t)at & -p->page_bytes); }

/// Turns `lower`, `upper` or one of `offsets` into a distance from the start of the page.
INLINE uint64_t place_of(const raft_pages *p, uint64_t offset) {
    return offset + p->format.header_bytes - p->format.counted_bytes;
}

/// The offset of the end of a page.
INLINE uint64_t end_of(const raft_pages *p) { return p->page_bytes - place_of(p, 0); }

INLINE bool exists(const raft_pages *p, uint64_t n) { return n >= 2 && n < p->capacity; }
INLINE unsigned count_of(const raft_pages *p, const page_t *page) { return (page->lower - p->format.counted_bytes) / 2; }

INLINE const node_t *node_at(const raft_pages *p, const page_t *page, size_t i) {
    return (const void *)((const char *)page->offsets - p->format.counted_bytes + page->offsets[i]);
}

INLINE uint64_t size_of(const node_t *node) { return node->low | (uint64_t)node->high << 16; }
INLINE uint64_t child_of(const node_t *node) { return size_of(node) | (uint64_t)node->flags << 32; }
INLINE uint64_t key_room(const node_t *node, uint64_t padding) { return node->key_size + (node->key_size & padding); }
INLINE const void *value_of(const raft_pages *p, const node_t *node) { return node->key + key_room(node, p->format.key_padding); }

INLINE uint64_t number_at(const void *bytes) {
    uint64_t number;
    memcpy(&number, bytes, sizeof number);
    return number;
}

/// The value of a row of the free list: a count, and so many pages in descending order.
INLINE const uint8_t *free_list_of(const raft_pages *p, const node_t *node) {
    return node->flags & node_overflows ? (const void *)page_at(p, number_at(value_of(p, node)))->offsets : value_of(p, node);
}

/// The number of pages of a large value, which its first page says.
INLINE uint64_t span_of(const page_t *page) { return page->lower | (uint64_t)page->upper << 16; }

// Atomic, because the writer frees pages that other threads read.
INLINE uint32_t state_of(const raft_pages *p, uint64_t n) { return __atomic_load_n(&p->seals[n].state, __ATOMIC_RELAXED); }
INLINE void set_state(raft_pages *p, uint64_t n, uint32_t s) { __atomic_store_n(&p->seals[n].state, s, __ATOMIC_RELEASE); }

INLINE bool damaged(raft_pages *p, uint64_t n) {
    p->damaged_page = n;
    return false;
}

INLINE int compare(const node_t *node, const void *key, size_t size) {
    size_t common = node->key_size < size ? node->key_size : size, at = 0;
    // Most keys differ early, and then this is faster than a call.
    for (; at < 16 && at + 8 <= common; at += 8) {
        uint64_t own = number_at(node->key + at), other = number_at((const char *)key + at);
        if (own != other) return __builtin_bswap64(own) < __builtin_bswap64(other) ? -1 : 1;
    }
    int order = at < common ? memcmp(node->key + at, (const char *)key + at, common - at) : 0;
    return order ? order : (node->key_size > size) - (node->key_size < size);
}

INLINE uint64_t bit_of(uint64_t n) { return 1ull << n % 64; }
INLINE uint64_t *verified_summary(const raft_pages *p) { return p->verified + p->capacity / 64 + 1; }
INLINE bool is_verified(const raft_pages *p, uint64_t n) { return p->verified[n / 64] & bit_of(n); }

/// Asks for the header of a page and the offsets of its nodes.
INLINE void prefetch_head(const raft_pages *p, uint64_t n) {
    for (unsigned at = 0; at < 192; at += 64) __builtin_prefetch(start_of(p, n) + at);
}

/// Asks for the end of a page at once. The processor cannot guess the order in which it is read.
INLINE void prefetch_from(const raft_pages *p, uint64_t n, size_t offset) {
    for (size_t at = offset & ~255u, end = p->page_bytes; at < end; at += 256)
        for (unsigned line = 0; line < 256; line += 64) __builtin_prefetch(start_of(p, n) + at + line);
}

INLINE void prefetch_nodes(const raft_pages *p, uint64_t n) { prefetch_from(p, n, page_at(p, n)->upper); }

/// Leaves out the unused middle of a page of a tree. False if the page has no such layout.
INLINE bool checksum_of(const raft_pages *p, uint64_t n, uint32_t kind, uint32_t *checksum) {
    const uint8_t *start = start_of(p, n);
    if (kind == seal_overflow) {
        *checksum = raft_crc32c(0, start, p->page_bytes);
        return true;
    }
    size_t lower = place_of(p, page_at(p, n)->lower), upper = place_of(p, page_at(p, n)->upper);
    if (kind != seal_tree || lower <= p->format.header_bytes || lower > upper || upper > p->page_bytes) return false;
    *checksum = raft_crc32c(raft_crc32c(0, start, lower), start + upper, p->page_bytes - upper);
    return true;
}

/// Compares a page with its seal.
bool raft_pages_verify(raft_pages *p, uint64_t n);
/// Empties `verified`, and optionally verifies its pages once more.
bool raft_pages_forget(raft_pages *p, bool verifies);
