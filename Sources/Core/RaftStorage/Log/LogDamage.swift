internal import Raft

/// Damage in a log that is in use. It ends when the segment is removed, and with it all earlier ones.
struct LogDamage {
    let segment: UInt64
    let error: RaftError
    /// The offset of bytes where zeros were expected. They are no damage if the log has been written that far since.
    var strayOffset: Int?
}
