// Verifies the pages that LMDB is about to read.
//
// A write is checked against the last committed version. Each page that it reads is either its own or a page of that
// version: on the path to a key that it has asked for, or beside a leaf from which it has deleted.

#include "layout.h"

bool raft_pages_verify(raft_pages *p, uint64_t n) {
    uint32_t checksum;
    if (!exists(p, n) || !checksum_of(p, n, state_of(p, n) & seal_kinds, &checksum)) return damaged(p, n);
    return checksum == p->seals[n].checksum || damaged(p, n);
}

/// A write copies nearly every page that it reads to the next free one. Returns that, or 0. A wrong guess costs only time.
static uint64_t guess_copy(raft_pages *p) {
    for (uint64_t root = meta_of(p)->free.root; !p->free_count;) {
        if (root == NO_PAGE || !(page_at(p, root)->flags & page_leaf) || p->free_row >= count_of(p, page_at(p, root))) return 0;
        p->free_list = free_list_of(p, node_at(p, page_at(p, root), p->free_row++));
        p->free_count = number_at(p->free_list);
    }
    uint64_t copy = number_at(p->free_list + 8 * p->free_count--);
    prefetch_head(p, copy);
    return copy;
}

INLINE void prefetch_copy(const raft_pages *p, uint64_t copy, const page_t *original) {
    if (copy) prefetch_from(p, copy, original->upper);
}

/// With `later`, the caller prefetches the copy of a leaf.
INLINE bool check_ahead(raft_pages *p, uint64_t n, uint64_t *later) {
    if (!p->is_writing) return raft_pages_verify(p, n);
    if (!exists(p, n)) return damaged(p, n);
    if (is_verified(p, n)) return true;
    uint64_t copy = guess_copy(p);
    if (later && page_at(p, n)->flags & page_leaf) *later = copy;
    else prefetch_copy(p, copy, page_at(p, n));
    if (!raft_pages_verify(p, n)) return false;
    p->verified[n / 64] |= bit_of(n);
    verified_summary(p)[n / 4096] |= bit_of(n / 64);
    return true;
}

INLINE bool check(raft_pages *p, uint64_t n) { return check_ahead(p, n, NULL); }

bool raft_pages_forget(raft_pages *p, bool verifies) {
    uint64_t *summary = verified_summary(p);
    for (uint64_t i = 0; i <= p->capacity / 4096; i++)
        for (; summary[i]; summary[i] &= summary[i] - 1)
            for (uint64_t at = 64 * i + __builtin_ctzll(summary[i]), *word = &p->verified[at]; *word; *word &= *word - 1)
                if (verifies && !raft_pages_verify(p, 64 * at + __builtin_ctzll(*word))) return false;
    return true;
}

static bool check_overflow(raft_pages *p, uint64_t first) {
    if (!raft_pages_verify(p, first)) return false;
    for (uint64_t i = 1, span = span_of(page_at(p, first)); i < span; i++)
        if (!raft_pages_verify(p, first + i)) return false;
    return true;
}

static bool check_tree(raft_pages *p, uint64_t n, unsigned depth) {
    if (n == NO_PAGE) return true;
    if (depth > maximum_depth || !raft_pages_verify(p, n)) return damaged(p, n);
    const page_t *page = page_at(p, n);
    for (unsigned i = 0, count = count_of(p, page); i < count; i++) {
        const node_t *node = node_at(p, page, i);
        if (page->flags & page_branch) {
            if (!check_tree(p, child_of(node), depth + 1)) return false;
        } else if (node->flags & node_overflows) {
            if (!check_overflow(p, number_at(value_of(p, node)))) return false;
        } else if (node->flags & node_has_tree) {
            if (!check_tree(p, ((const tree_t *)value_of(p, node))->root, depth + 1)) return false;
        }
    }
    return true;
}

/// The first node from `low` on whose key is after `key`, or also equal to it.
static unsigned search(const raft_pages *p, const page_t *page, unsigned low, const void *key, size_t size, bool or_equal) {
    for (unsigned high = count_of(p, page); low < high;) {
        unsigned middle = (low + high) / 2;
        if (compare(node_at(p, page, middle), key, size) >= (or_equal ? 0 : 1)) high = middle;
        else low = middle + 1;
    }
    return low;
}

static const node_t *find(const raft_pages *p, const page_t *leaf, const void *key, size_t size) {
    unsigned i = search(p, leaf, 0, key, size, true);
    return i < count_of(p, leaf) && compare(node_at(p, leaf, i), key, size) == 0 ? node_at(p, leaf, i) : NULL;
}

/// Returns the leaf of a key; null after damage.
static const page_t *descend(raft_pages *p, uint64_t n, const void *key, size_t size, raft_reach reach) {
    // The nearest subtrees on both sides of the path.
    uint64_t left = NO_PAGE, right = NO_PAGE;
    const page_t *page;
    for (unsigned depth = 0;; depth++) {
        if (depth > maximum_depth || !check(p, n)) return NULL;
        page = page_at(p, n);
        if (!(page->flags & page_branch)) break;
        unsigned count = count_of(p, page);
        unsigned i = (reach == raft_reach_last ? count : size ? search(p, page, 1, key, size, false) : 1) - 1;
        if (i > 0) left = child_of(node_at(p, page, i - 1));
        if (i + 1 < count) right = child_of(node_at(p, page, i + 1));
        // A deletion may merge branches, too.
        if (reach == raft_reach_neighbours && p->is_writing)
            if ((i > 0 && !check(p, left)) || (i + 1 < count && !check(p, right))) return NULL;
        n = child_of(node_at(p, page, i));
    }
    if (reach == raft_reach_neighbours && left != NO_PAGE && !descend(p, left, NULL, 0, raft_reach_last)) return NULL;
    if (right == NO_PAGE) return page;
    bool passes = reach == raft_reach_bound && compare(node_at(p, page, count_of(p, page) - 1), key, size) < 0;
    return (passes || reach == raft_reach_neighbours) && !descend(p, right, NULL, 0, raft_reach_key) ? NULL : page;
}

bool raft_pages_name_table(raft_pages *p, unsigned table, const char *name) {
    uint64_t n = meta_of(p)->tables.root;
    if (!check(p, n)) return false;
    // The list of tables fits into one page.
    const page_t *page = page_at(p, n);
    size_t size = strlen(name) + p->format.name_padding;
    if (table >= raft_maximum_tables || !(page->flags & page_leaf) || !find(p, page, name, size)) return damaged(p, n);
    p->rows[table] = (uint8_t)search(p, page, 0, name, size, true);
    return true;
}

bool raft_pages_begin(raft_pages *p, bool writes) {
    p->opened = p->overflowing = p->ahead_count = 0;
    p->is_writing = writes;
    for (unsigned n = 0; n < 2; n++)
        if (memcmp(start_of(p, n), p->metas[n], raft_meta_bytes)) return damaged(p, n);
    if (!writes) return true;
    raft_pages_forget(p, false);
    p->free_count = p->free_row = 0;
    // With a wrong list of free pages, LMDB would overwrite pages that are in use.
    return check_tree(p, meta_of(p)->free.root, 0);
}

bool raft_pages_open_table(raft_pages *p, unsigned table) {
    if (p->opened >> table & 1) return true;
    uint64_t n = meta_of(p)->tables.root;
    if (!check(p, n)) return false;
    const tree_t *tree = value_of(p, node_at(p, page_at(p, n), p->rows[table]));
    p->roots[table] = tree->root;
    p->opened |= 1u << table;
    if (tree->overflow_pages) p->overflowing |= 1u << table;
    return true;
}

bool raft_pages_look_ahead(raft_pages *p, unsigned table, raft_bytes *keys, unsigned count) {
    if (!raft_pages_open_table(p, table)) return false;
    p->ahead_table = table;
    p->ahead_count = p->ahead_next = 0;
    uint64_t next[raft_ahead_keys];
    for (unsigned i = 0; i < count; i++) next[i] = p->roots[table];
    if (p->roots[table] == NO_PAGE) memset(keys, 0, count * sizeof *keys);
    // All keys go down one level at a time.
    for (unsigned depth = 0; count && next[0] != NO_PAGE; depth++) {
        for (unsigned i = 0; i < count; i++) {
            if (i + 1 < count && exists(p, next[i + 1]) && !is_verified(p, next[i + 1])) prefetch_nodes(p, next[i + 1]);
            uint64_t copy = 0;
            if (depth > maximum_depth || !check_ahead(p, next[i], &copy)) return damaged(p, next[i]);
            const page_t *page = page_at(p, next[i]);
            if (page->flags & page_branch) {
                next[i] = child_of(node_at(p, page, search(p, page, 1, keys[i].start, keys[i].size, false) - 1));
                prefetch_head(p, next[i]);
                __builtin_prefetch(&p->seals[next[i]]);
                continue;
            }
            const node_t *node = find(p, page, keys[i].start, keys[i].size);
            next[i] = NO_PAGE;
            keys[i] = (raft_bytes){0};
            if (!node || node->flags) {
                prefetch_copy(p, copy, page);
                continue;
            }
            keys[i] = (raft_bytes){value_of(p, node), size_of(node)};
            p->ahead_copies[p->ahead_count] = copy;
            p->ahead[p->ahead_count++] = node;
        }
    }
    return true;
}

bool raft_pages_check_path(raft_pages *p, unsigned table, const void *key, size_t size, raft_reach reach) {
    bool may_be_known = p->ahead_next < p->ahead_count && table == p->ahead_table && reach <= raft_reach_bound;
    if (may_be_known && compare(p->ahead[p->ahead_next], key, size) == 0) {
        // The memory is busy while leaves are verified, and idle while LMDB searches.
        const page_t *leaf = page_from(p, start_around(p, p->ahead[p->ahead_next]));
        if (reach == raft_reach_bound) prefetch_copy(p, p->ahead_copies[p->ahead_next], leaf);
        // A command may read its key before it writes it.
        p->ahead_next += reach == raft_reach_bound;
        return true;
    }
    if (!raft_pages_open_table(p, table)) return false;
    if (p->roots[table] == NO_PAGE) return true;
    const page_t *leaf = descend(p, p->roots[table], key, size, reach);
    if (!leaf) return false;
    if (!p->is_writing || !(p->overflowing >> table & 1)) return true;
    // To replace a large value, LMDB frees as many pages as the first one says.
    const node_t *node = find(p, leaf, key, size);
    return !node || !(node->flags & node_overflows) || check(p, number_at(value_of(p, node)));
}

/// Unless LMDB writes through its map, the pages of a write are in other memory until the commit, and not aligned.
INLINE bool is_outside_map(const raft_pages *p, const void *at) {
    return p->is_writing && (uintptr_t)at - (uintptr_t)p->map >= p->capacity * p->page_bytes;
}

bool raft_pages_check_step(raft_pages *p, unsigned table, const void *key, size_t size, bool forward) {
    if (is_outside_map(p, key)) return raft_pages_check_path(p, table, key, size, raft_reach_neighbours);
    const page_t *page = page_from(p, start_around(p, key));
    unsigned last = count_of(p, page) - 1;
    bool stays = last < (p->page_bytes - p->format.header_bytes) / 2 && node_at(p, page, forward ? last : 0)->key != key;
    return stays || raft_pages_check_path(p, table, key, size, raft_reach_neighbours);
}

bool raft_pages_check_value(raft_pages *p, const void *value, size_t size) {
    // In a leaf, the offsets of the nodes are at this place.
    if (((uintptr_t)value & (p->page_bytes - 1)) != p->format.header_bytes || !size || is_outside_map(p, value)) return true;
    uint64_t n = (uint64_t)((const uint8_t *)value - p->map) / p->page_bytes;
    bool is_new = p->is_writing && exists(p, n) && !(state_of(p, n) & seal_used);
    return is_new || check_overflow(p, n);
}

bool raft_pages_check_list(
    raft_pages *p, unsigned table, const void *key, size_t size, const void *member, size_t member_size) {
    if (!raft_pages_open_table(p, table)) return false;
    if (p->roots[table] == NO_PAGE) return true;
    const page_t *leaf = descend(p, p->roots[table], key, size, raft_reach_neighbours);
    if (!leaf) return false;
    const node_t *node = find(p, leaf, key, size);
    if (!node || !(node->flags & node_has_tree)) return true;
    uint64_t root = ((const tree_t *)value_of(p, node))->root;
    return member ? descend(p, root, member, member_size, raft_reach_neighbours) != NULL : check_tree(p, root, 0);
}

bool raft_pages_check_all(raft_pages *p) {
    return check_tree(p, meta_of(p)->free.root, 0) && check_tree(p, meta_of(p)->tables.root, 0);
}

bool raft_pages_rank(raft_pages *p, unsigned table, const void *key, size_t size, uint64_t *rank) {
    *rank = 0;
    if (!raft_pages_open_table(p, table)) return false;
    uint64_t n = p->roots[table];
    if (n == NO_PAGE) return true;
    for (unsigned depth = 0; depth <= maximum_depth && check(p, n); depth++) {
        const page_t *page = page_at(p, n);
        unsigned count = count_of(p, page);
        if (!(page->flags & page_branch)) {
            *rank += key ? search(p, page, 0, key, size, true) : count;
            return p->seals[n].rows == count || damaged(p, n);
        }
        unsigned place = (key ? search(p, page, 1, key, size, false) : count) - 1;
        uint64_t rows = 0;
        for (unsigned i = 0; i < count; i++) {
            uint64_t child = child_of(node_at(p, page, i));
            if (!exists(p, child)) return damaged(p, n);
            if (i == place) *rank += rows;
            rows += p->seals[child].rows;
        }
        // The counts have no checksum, but they must add up.
        if (rows != p->seals[n].rows) break;
        n = child_of(node_at(p, page, place));
    }
    return damaged(p, n);
}
