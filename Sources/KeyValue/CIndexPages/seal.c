// Records the checksums of the pages that LMDB has written.
//
// LMDB never changes a page that is in use. So the pages of a commit are those that its roots reach and whose seals say
// that they were free. Children are sealed before their parents and the meta page last, so that the next process can
// repeat an interrupted run.

#include "layout.h"

typedef struct {
    raft_pages *pages;
    /// Whether no page has a seal yet.
    bool adopts;
    bool has_sorted_bytes;
} walk_t;

static bool seal_tree_of(walk_t walk, const tree_t *tree, unsigned depth);

static bool record(raft_pages *p, uint64_t n, uint32_t kind, uint64_t rows) {
    if (!checksum_of(p, n, kind, &p->seals[n].checksum)) return damaged(p, n);
    p->seals[n].rows = rows;
    set_state(p, n, kind | seal_used);
    return true;
}

/// Whether a page has its own number, and is not from a later transaction. LMDB would change such a page in place.
INLINE bool is_in_place(const raft_pages *p, uint64_t n) {
    const uint8_t *start = start_of(p, n);
    return number_at(start) == n && (p->format.header_bytes == short_header || number_at(start + 8) <= p->transaction);
}

static bool seal_value(walk_t walk, const link_t *link, uint64_t size) {
    raft_pages *p = walk.pages;
    uint64_t n = link->first;
    if (!exists(p, n)) return damaged(p, n);
    if (state_of(p, n) & seal_used) return !walk.adopts || damaged(p, n);
    const page_t *page = page_at(p, n);
    uint64_t span = span_of(page);
    if (!is_in_place(p, n) || (page->flags & page_kinds) != page_overflow || n + span - 1 > meta_of(p)->last_page ||
        span * p->page_bytes < size + p->format.header_bytes || (p->format.link_bytes == sizeof *link && link->span != span))
        return damaged(p, n);
    while (span--)
        if ((walk.adopts && state_of(p, n + span)) || !record(p, n + span, seal_overflow, 0)) return damaged(p, n);
    return true;
}

/// The first or last row below a sealed page.
static const node_t *edge(const raft_pages *p, uint64_t n, bool last) {
    for (;;) {
        const page_t *page = page_at(p, n);
        const node_t *node = node_at(p, page, last ? count_of(p, page) - 1 : 0);
        if (!(page->flags & page_branch)) return node;
        n = child_of(node);
    }
}

static bool is_sorted(const raft_pages *p, const page_t *page) {
    bool is_branch = page->flags & page_branch;
    for (unsigned i = 1; i < count_of(p, page); i++) {
        const node_t *before = node_at(p, page, i - 1), *node = node_at(p, page, i);
        if (compare(is_branch ? edge(p, child_of(before), true) : before, node->key, node->key_size) >= 0) return false;
        if (is_branch && compare(edge(p, child_of(node), false), node->key, node->key_size) < 0) return false;
    }
    return true;
}

/// Whether a leaf has only nodes that refer to no other page, and these fill it. Most leaves are such, so this loop is tight.
/// It asks for the next page line by line, because the processor stalls if it is asked for a whole page.
INLINE bool is_plain_leaf(const raft_pages *p, const page_t *page, uint64_t key_padding) {
    const uint64_t end = end_of(p);
    const uintptr_t next = (uintptr_t)start_of(p, p->next_sealed) + p->page_bytes - 1;
    uint64_t filled = 0, others = 0;
#pragma clang loop unroll_count(4) vectorize(disable)
    for (size_t i = 0, count = count_of(p, page); i < count; i++) {
        if (page->offsets[i] > end - sizeof(node_t)) return false;
        const node_t *node = node_at(p, page, i);
        __builtin_prefetch((const void *)(next - filled));
        others |= number_at(node);
        filled += (node->low + key_room(node, key_padding) + sizeof(node_t) + 1) & ~1ull;
    }
    // The middle of a node's header is `high` and `flags`.
    return !(uint32_t)(others >> 16) && filled == end - page->upper;
}

/// Seals a page of a tree whose nodes have `filled` bytes. They must fill its end without a gap, so that none is missing.
static bool complete(walk_t walk, uint64_t n, uint64_t filled, uint64_t rows) {
    raft_pages *p = walk.pages;
    const page_t *page = page_at(p, n);
    if (filled != end_of(p) - page->upper || (walk.adopts && walk.has_sorted_bytes && !is_sorted(p, page)))
        return damaged(p, n);
    return record(p, n, seal_tree, rows);
}

static bool seal_new_page(walk_t walk, uint64_t n, unsigned depth);

INLINE bool seal_page(walk_t walk, uint64_t n, unsigned depth) {
    if (!exists(walk.pages, n)) return damaged(walk.pages, n);
    if (state_of(walk.pages, n) == (seal_tree | seal_used)) return !walk.adopts || damaged(walk.pages, n);
    return seal_new_page(walk, n, depth);
}

/// Seals a group of new pages, each while the next one is loaded, and adds up their rows.
static bool seal_group(walk_t walk, const uint64_t *group, unsigned count, unsigned depth, uint64_t *rows) {
    for (unsigned i = 0; i < count; i++) {
        const page_t *page = page_at(walk.pages, group[i]);
        bool has_row_per_line = page->flags & page_leaf && page->upper + 64 * count_of(walk.pages, page) >= end_of(walk.pages);
        walk.pages->next_sealed = group[i + 1 < count ? i + 1 : i];
        if (i + 1 < count && (walk.adopts || !has_row_per_line)) prefetch_nodes(walk.pages, group[i + 1]);
        if (!seal_page(walk, group[i], depth)) return false;
        *rows += walk.pages->seals[group[i]].rows;
    }
    return true;
}

static bool seal_branch(walk_t walk, uint64_t n, unsigned depth) {
    enum { group_size = 16 };
    raft_pages *p = walk.pages;
    const page_t *page = page_at(p, n);
    const uint64_t end = end_of(p);
    uint64_t group[group_size], old_rows = 0, new_rows = 0, filled = 0;
    for (unsigned i = 0, count = count_of(p, page); i < count;) {
        unsigned waiting = 0;
        for (; i < count && waiting < group_size; i++) {
            if (page->offsets[i] > end - sizeof(node_t)) return damaged(p, n);
            const node_t *node = node_at(p, page, i);
            uint64_t child = child_of(node);
            filled += (sizeof(node_t) + node->key_size + 1) & ~1ull;
            if (!exists(p, child)) return damaged(p, child);
            if (state_of(p, child) == (seal_tree | seal_used) && !walk.adopts) old_rows += p->seals[child].rows;
            else prefetch_head(p, group[waiting++] = child);
        }
        if (!seal_group(walk, group, waiting, depth + 1, &new_rows)) return false;
    }
    return complete(walk, n, filled, old_rows + new_rows);
}

static bool seal_new_page(walk_t walk, uint64_t n, unsigned depth) {
    raft_pages *p = walk.pages;
    const page_t *page = page_at(p, n);
    const uint64_t end = end_of(p), upper = page->upper, kind = page->flags & page_kinds, count = count_of(p, page);
    if (depth > maximum_depth || n > meta_of(p)->last_page || (state_of(p, n) & seal_used) || !is_in_place(p, n) ||
        (kind != page_branch && kind != page_leaf) || !count || p->format.counted_bytes + 2 * count > upper || upper > end ||
        page->lower & 1)
        return damaged(p, n);
    if (kind == page_branch) return seal_branch(walk, n, depth);
    // Constants, so that each format gets a loop of its own.
    if (!walk.adopts && (p->format.key_padding ? is_plain_leaf(p, page, 1) : is_plain_leaf(p, page, 0)))
        return record(p, n, seal_tree, count);
    uint64_t filled = 0;
    for (unsigned i = 0; i < count; i++) {
        uint64_t offset = page->offsets[i];
        if (offset + sizeof(node_t) > end) return damaged(p, n);
        const node_t *node = node_at(p, page, i);
        uint64_t size = sizeof(node_t) + key_room(node, p->format.key_padding);
        if (!node->flags) {
            size += size_of(node);
        } else if (node->flags == node_overflows) {
            size += p->format.link_bytes;
            if (offset + size > end) return damaged(p, n);
            if (!seal_value(walk, value_of(p, node), size_of(node))) return false;
        } else {
            size += size_of(node);
            bool has_tree = node->flags & node_has_tree;
            if (offset + size > end || node->flags & node_overflows || (has_tree && size_of(node) != sizeof(tree_t)))
                return damaged(p, n);
            if (has_tree && !seal_tree_of(walk, value_of(p, node), depth + 1)) return false;
        }
        filled += (size + 1) & ~1ull;
    }
    return complete(walk, n, filled, count);
}

static bool seal_tree_of(walk_t walk, const tree_t *tree, unsigned depth) {
    uint64_t root = tree->root;
    // LMDB counts the members of lists as rows.
    bool has_lists = tree->flags & tree_has_lists;
    if (root == NO_PAGE) return has_lists || !tree->rows || damaged(walk.pages, 0);
    walk.has_sorted_bytes = !(tree->flags & tree_has_numbers);
    if (!seal_page(walk, root, depth)) return false;
    return has_lists || walk.pages->seals[root].rows == tree->rows || damaged(walk.pages, root);
}

static uint32_t meta_checksum(const raft_pages *p, unsigned n) {
    return raft_crc32c(0, p->metas[n], p->format.header_bytes + sizeof(meta_t));
}

/// Takes the meta page that LMDB would take.
static bool read_metas(raft_pages *p) {
    if (p->capacity < 2) return damaged(p, 0);
    for (unsigned n = 0; n < 2; n++) memcpy(p->metas[n], start_of(p, n), raft_meta_bytes);
    unsigned n = meta_at(p, 0)->transaction < meta_at(p, 1)->transaction;
    const meta_t *meta = meta_at(p, n);
    p->transaction = meta->transaction;
    // LMDB finds the second meta page with the page size of the first.
    bool is_valid = meta->magic == meta_magic && meta->version == p->format.version && meta->free.pad == p->page_bytes &&
                    meta_at(p, 0)->free.pad == p->page_bytes && !meta->tables.flags;
    return (is_valid && (meta->transaction & 1) == n && meta->last_page < p->capacity) || damaged(p, n);
}

static bool seal_roots(raft_pages *p, bool adopts) {
    walk_t walk = {.pages = p, .adopts = adopts};
    return seal_tree_of(walk, &meta_of(p)->free, 0) && seal_tree_of(walk, &meta_of(p)->tables, 0);
}

/// Calls `body` with each page that a row of the free list names.
static bool for_each_free(raft_pages *p, const node_t *node, bool body(raft_pages *, uint64_t)) {
    const uint8_t *list = free_list_of(p, node);
    if (size_of(node) < 8 || number_at(list) >= size_of(node) / 8) return damaged(p, meta_of(p)->free.root);
    for (uint64_t i = number_at(list); i > 0; i--)
        if (!body(p, number_at(list + 8 * i))) return false;
    return true;
}

static bool release(raft_pages *p, uint64_t n) {
    if (!exists(p, n)) return damaged(p, n);
    // The transaction may free pages that it has written itself.
    if (!(state_of(p, n) & seal_used)) return true;
    // LMDB has copied from this page. If no path has led through it, damage in it would now have a valid seal.
    if (is_verified(p, n)) p->verified[n / 64] &= ~bit_of(n);
    else if (!raft_pages_verify(p, n)) return false;
    set_state(p, n, state_of(p, n) & seal_kinds);
    return true;
}

static bool seal_commit(raft_pages *p) {
    if (!seal_roots(p, false)) return false;
    // Every commit frees a page, and the last row of the free list has its id.
    uint64_t root = meta_of(p)->free.root;
    const node_t *freed = root == NO_PAGE ? NULL : edge(p, root, true);
    if (!freed || number_at(freed->key) != p->transaction) return damaged(p, p->transaction & 1);
    if (!for_each_free(p, freed, release) || !raft_pages_forget(p, true)) return false;
    raft_pages_confirm(p);
    return true;
}

static bool claim_free(raft_pages *p, uint64_t n) {
    if (n < 2 || n > meta_of(p)->last_page || state_of(p, n)) return damaged(p, n);
    set_state(p, n, seal_tree);
    return true;
}

/// Checks that no page is both free and in use, as it is if a pointer leads to an older copy.
static bool adopt_free(raft_pages *p, uint64_t n) {
    if (n == NO_PAGE) return true;
    const page_t *page = page_at(p, n);
    for (unsigned i = 0; i < count_of(p, page); i++) {
        const node_t *node = node_at(p, page, i);
        if (!(page->flags & page_branch ? adopt_free(p, child_of(node)) : for_each_free(p, node, claim_free))) return false;
    }
    return true;
}

bool raft_pages_are_sealed(const raft_pages *p) { return p->seals[0].rows || p->seals[1].rows; }

bool raft_pages_adopt(raft_pages *p) { return read_metas(p) && seal_roots(p, true) && adopt_free(p, meta_of(p)->free.root); }

void raft_pages_confirm(raft_pages *p) {
    raft_seal *seal = &p->seals[p->transaction & 1];
    seal->checksum = meta_checksum(p, p->transaction & 1);
    __atomic_store_n(&seal->rows, p->transaction, __ATOMIC_RELEASE);
}

bool raft_pages_resume(raft_pages *p) {
    if (!read_metas(p)) return false;
    unsigned n = p->seals[0].rows < p->seals[1].rows;
    uint64_t sealed = p->seals[n].rows;
    if (p->seals[n].checksum != meta_checksum(p, n)) return damaged(p, n);
    if (p->transaction == sealed + 1 && !seal_commit(p)) return false;
    return p->transaction - sealed <= 1 ? raft_pages_verify(p, meta_of(p)->tables.root) : damaged(p, !n);
}

bool raft_pages_commit(raft_pages *p) {
    uint64_t before = p->transaction;
    p->is_writing = false;
    p->ahead_count = 0;
    if (read_metas(p) && (p->transaction == before + 1 ? seal_commit(p) : raft_pages_resume(p))) return true;
    // No transaction may begin with this version.
    memset(p->metas, 0xFF, sizeof p->metas);
    return false;
}
