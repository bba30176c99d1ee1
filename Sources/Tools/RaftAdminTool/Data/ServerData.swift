package import RaftKeyValueModel
package import RaftStorage

/// What commands need to read and write the data of the key-value server. Only `raft` can, because that takes LMDB.
package protocol ServerData: Sendable {
    /// A command as text and as JSON; nil if it is none of the server's.
    static func describe(command: ArraySlice<UInt8>) -> (text: String, fields: [JSON.Field])?
    /// Also verifies the snapshot.
    static func summary(of snapshot: any SnapshotReader, progress: (Int) -> Void) throws(RaftError) -> any StateSummary
    /// Returns nil if there is no state in the directory.
    static func inspectState(in path: String) throws(Failure) -> (DirectoryCheck.State, String)?
    static func lastApplied(inState path: String) throws(RaftError) -> LogIndex?

    /// - Returns: whether permissions are enforced, in words.
    static func restore(
        _ restore: OfflineRestore, of file: String, into path: String,
        progress: @escaping @Sendable (OfflineRestore.Progress) -> Void
    ) throws(RaftError) -> String
    static func recover(
        _ recovery: OfflineRecovery, into path: String, progress: @escaping @Sendable (OfflineRecovery.Progress) -> Void
    ) throws(RaftError)
}

/// What a snapshot of the key-value server holds.
package protocol StateSummary {
    var keyCount: Int { get }
    var byteCount: Int { get }
    var leaseCount: Int { get }
    var revisions: ClosedRange<UInt64> { get }
    var permissions: AccessReport { get }
}

/// Refuses the data of the key-value server.
package enum WithoutServer: ServerData {
    private static var refusal: RaftError {
        RaftError(
            .wrongDirectory, "this is data of the key-value server; use that server's `raft` instead of raft-admin")
    }

    package static func describe(command: ArraySlice<UInt8>) -> (text: String, fields: [JSON.Field])? { nil }
    package static func summary(of snapshot: any SnapshotReader, progress: (Int) -> Void) throws(RaftError)
        -> any StateSummary
    { throw refusal }
    package static func inspectState(in path: String) throws(Failure) -> (DirectoryCheck.State, String)? {
        guard (try? POSIXFileSystem().kind(of: path)) == nil else { throw Failure(refusal) }
        return nil
    }
    package static func lastApplied(inState path: String) throws(RaftError) -> LogIndex? { throw refusal }

    package static func restore(
        _ restore: OfflineRestore, of file: String, into path: String,
        progress: @escaping @Sendable (OfflineRestore.Progress) -> Void
    ) throws(RaftError) -> String { throw refusal }

    package static func recover(
        _ recovery: OfflineRecovery, into path: String, progress: @escaping @Sendable (OfflineRecovery.Progress) -> Void
    ) throws(RaftError) { throw refusal }
}
