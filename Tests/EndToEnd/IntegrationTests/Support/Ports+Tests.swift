@testable import RaftCommandLine

extension Ports {
    /// Returns free ports that no program under test chooses for itself.
    ///
    /// A test's port stays unused for seconds, before a node starts or while it is down. `raft dev` or `raft-chaos` in
    /// another test would find it free.
    static func forTest(_ count: Int) throws -> [UInt16] { try free(count, in: 11_000..<15_000) }
}
