#ifndef SWIFT_RAFT_CDROPUNSYNCED_H
#define SWIFT_RAFT_CDROPUNSYNCED_H

// A library for tests that simulates a power cut. Preloaded into a process (LD_PRELOAD), it records the old contents in
// a journal before each change of a file, and records each completed sync. After `kill -9`, a program that reads the
// journal backwards can undo everything that was never synced. None of its functions are called by name.
//
// Environment:
//   DROP_UNSYNCED_ROOT     the directory whose files are watched: absolute, without a trailing slash
//   DROP_UNSYNCED_JOURNAL  an existing directory for the journal and for a hard link to each file: on the same disk,
//                          but not within the root
//   DROP_UNSYNCED_BOOT_ID  a file that is read instead of /proc/sys/kernel/random/boot_id
//   DROP_UNSYNCED_FORGETS  a file name ending. Syncs of such files are not recorded, as if the program had omitted them
//
// Watches open with O_CREAT or O_TRUNC, pwrite, write, ftruncate, fsync, fdatasync, rename, unlink and mkdir. Files
// that end in .mdb are ignored, because they are written through memory maps, which cannot be watched.

/// The header of a journal record, in native byte order. It is followed by the two paths and the old bytes.
struct raft_unsynced_record {
    /// 0x52444E55
    unsigned int magic;
    unsigned int kind;
    /// The file's inode number, which is also the name of its hard link in the journal's directory; 0 for none.
    unsigned long long file;
    /// The offset of the old bytes, and the old size of the file.
    long long offset;
    long long old_size;
    /// For a sync, the length of the journal when the sync began. For a write over zeros, the number of zeros.
    unsigned long long through;
    unsigned int path_length;
    unsigned int other_path_length;
    unsigned long long byte_count;
};

enum raft_unsynced_kind {
    RAFT_UNSYNCED_WRITE = 1,
    RAFT_UNSYNCED_SYNC = 2,
    RAFT_UNSYNCED_CREATE = 3,
    RAFT_UNSYNCED_RENAME = 4,
    RAFT_UNSYNCED_UNLINK = 5,
    RAFT_UNSYNCED_MAKE_DIRECTORY = 6,
    RAFT_UNSYNCED_SYNC_DIRECTORY = 7,
    RAFT_UNSYNCED_WRITE_OVER_ZEROS = 8,
};

#endif
