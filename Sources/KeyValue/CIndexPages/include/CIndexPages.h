#ifndef SWIFT_RAFT_CINDEXPAGES_H
#define SWIFT_RAFT_CINDEXPAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Checksums for the pages of an LMDB file: see docs/internals/decisions.md. A function that returns false has found
// damage, and has set `damaged_page`.
//
// Before LMDB reads, the path from the root to the key is verified, so damage during a run is noticed too. The new
// pages of a commit are sealed before any result leaves. An index without seals is read and checked once in full.
//
// A chain of checksums from row to row would not do: an older version of a page also has a valid chain, and LMDB keeps
// many such versions in its file.
// Seals do not cover memory that changes during the transaction that writes it, or between a check and the read that
// follows. Such damage is left to the CRCs of rows, a check of each new page's structure, and the members' digests.

/// What is recorded about one page. Those of the two meta pages have the transaction's id in `rows`.
typedef struct {
    uint32_t checksum, state;
    /// The number of rows in and below the page.
    uint64_t rows;
} raft_seal;

/// What differs between the file formats of LMDB. It is a value, because the loaded library may be another than that whose
/// header was compiled.
typedef struct {
    /// As a meta page states it; 0 for a library that is not known.
    uint32_t version;
    uint32_t maximum_page_bytes;
    /// The header of a page, and the part of it that the offsets in the page include.
    uint32_t header_bytes, counted_bytes;
    /// 1 if a key of odd size is padded before its value, otherwise 0.
    uint32_t key_padding;
    /// What a node holds in place of a value that has pages of its own.
    uint32_t link_bytes;
    /// 1 if the name of a table is stored with its final zero, otherwise 0.
    uint32_t name_padding;
} raft_index_format;

/// The format that a release of LMDB writes.
raft_index_format raft_index_format_of(int major, int minor, int patch);

/// `raft_meta_bytes` covers a meta page of each format.
enum { raft_meta_bytes = 160, raft_maximum_tables = 32, raft_ahead_keys = 16 };

/// One committed version of the file. A copy stays valid during a read transaction of that version.
typedef struct {
    const uint8_t *map;
    raft_seal *seals;
    raft_index_format format;
    /// The number of pages that both mappings cover.
    uint64_t capacity;
    uint64_t page_bytes, transaction, damaged_page;
    _Alignas(8) uint8_t metas[2][raft_meta_bytes];
    /// By LMDB's handle: the row in the list of tables; and, once `opened` has its bit, what that row says.
    uint8_t rows[raft_maximum_tables];
    uint64_t roots[raft_maximum_tables];
    uint32_t opened, overflowing;
    bool is_writing;
    /// The pages that a write has verified, each at its first use: a bit for each page, and then one for each word of these
    /// that is in use. The commit verifies those again that the write has only read.
    uint64_t *verified;
    /// The rows that `raft_pages_look_ahead` has found, and the next one that the write should ask for.
    const void *ahead[raft_ahead_keys];
    /// For each, the page that its leaf is probably copied to, or 0. Only prefetched.
    uint64_t ahead_copies[raft_ahead_keys];
    unsigned ahead_table, ahead_count, ahead_next;
    /// The free pages that LMDB probably takes next: the rest of one row of their list, and the row after it.
    const uint8_t *free_list;
    uint64_t free_count, free_row;
    /// The page that is probably sealed next. Only prefetched.
    uint64_t next_sealed;
} raft_pages;

/// The size of `verified`.
static inline uint64_t raft_pages_verified_words(uint64_t capacity) { return capacity / 64 + capacity / 4096 + 2; }

typedef struct {
    uint32_t version, page_bytes;
} raft_stated_layout;

/// What a meta page of any format states, of which `raft_meta_bytes` are given; zeros if it is no meta page.
raft_stated_layout raft_pages_stated_layout(const void *meta_page);

// Sealing

/// Whether the seals describe any version.
bool raft_pages_are_sealed(const raft_pages *pages);
/// Checks the structure of a file whose seals are all zero, and seals it. The next process ignores these seals unless
/// `raft_pages_confirm` follows.
bool raft_pages_adopt(raft_pages *pages);
void raft_pages_confirm(raft_pages *pages);
/// Takes the version that the seals describe. Completes them if a process has ended within a commit.
bool raft_pages_resume(raft_pages *pages);
/// Call this after each commit. Verifies what the transaction has used, and seals what it has written.
bool raft_pages_commit(raft_pages *pages);

// Verifying, before LMDB reads

bool raft_pages_name_table(raft_pages *pages, unsigned table, const char *name);
bool raft_pages_begin(raft_pages *pages, bool writes);
bool raft_pages_open_table(raft_pages *pages, unsigned table);

typedef enum __attribute__((enum_extensibility(closed))) {
    /// The path to the key.
    raft_reach_key,
    /// Also that to the next row, if the key is absent.
    raft_reach_bound,
    /// Also those to the leaves on both sides, which a step reaches and a deletion may merge.
    raft_reach_neighbours,
    /// The path to the last row.
    raft_reach_last,
} raft_reach;

bool raft_pages_check_path(raft_pages *pages, unsigned table, const void *key, size_t size, raft_reach reach);
/// Verifies what a cursor needs to leave a row. `key` is the pointer that LMDB has returned.
bool raft_pages_check_step(raft_pages *pages, unsigned table, const void *key, size_t size, bool forward);
/// Verifies a value that LMDB has returned, if it has pages of its own.
bool raft_pages_check_value(raft_pages *pages, const void *value, size_t size);
/// Verifies a key's sorted list (MDB_DUPSORT) around a member, or all of it if `member` is null.
bool raft_pages_check_list(
    raft_pages *pages, unsigned table, const void *key, size_t size, const void *member, size_t member_size);
bool raft_pages_check_all(raft_pages *pages);

typedef struct {
    const void *start;
    size_t size;
} raft_bytes;

/// Verifies the paths to at most `raft_ahead_keys` keys that a write will use next, so that their cache misses overlap.
/// Replaces each key with its value as of the last commit, or with no bytes.
bool raft_pages_look_ahead(raft_pages *pages, unsigned table, raft_bytes *keys, unsigned count);

/// Counts the rows before a key, or all rows if it is null. Reads only the path to the key.
bool raft_pages_rank(raft_pages *pages, unsigned table, const void *key, size_t size, uint64_t *rank);

#endif
