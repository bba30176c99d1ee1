internal import CLMDB
package import Raft

/// A release of LMDB. The ``PageSeals`` depend on its file format, so only known ones can be used.
package struct LMDBLibrary: Sendable, CustomStringConvertible {
    var major: Int32 = 0
    var minor: Int32 = 0
    var patch: Int32 = 0

    /// The library in this process, which may be another than that whose header was compiled.
    package static let loaded = {
        var library = LMDBLibrary()
        mdb_version(&library.major, &library.minor, &library.patch)
        return library
    }()

    /// The error codes of 1.0 that the header of 0.9 lacks.
    static let problem: Int32 = -30779
    static let encryptionMismatch: Int32 = -30776
    static let shortWrite: Int32 = -30772

    var format: raft_index_format { raft_index_format_of(major, minor, patch) }

    /// With `MDB_WRITEMAP`, LMDB 1.0.2 aborts in `mdb_freelist_save` if a transaction frees a page that it has written, and
    /// has reused no older one. It looks for the page in a list that it does not keep in that mode.
    var canWriteThroughMap: Bool { major == 0 }

    package var description: String { "LMDB \(major).\(minor).\(patch)" }

    /// The error is not one of the storage, which a node may answer by giving up its data.
    package func checkIsKnown() throws(RaftError) {
        guard format.version == 0 else { return }
        throw RaftError(
            .invalidConfiguration,
            "this process has loaded \(self), whose file format it does not know; install a release of LMDB 0.9 or 1.0")
    }

    /// Names the library that writes a version of the file format.
    static func name(ofFormat version: UInt32) -> String {
        let known = [LMDBLibrary(major: 0, minor: 9), LMDBLibrary(major: 1, minor: 0)]
        return known.first { $0.format.version == version }.map { "LMDB \($0.major).\($0.minor)" }
            ?? "an LMDB with file format \(version)"
    }
}
