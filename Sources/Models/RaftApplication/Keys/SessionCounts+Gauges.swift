package import Raft

extension SessionCounts {
    /// The metrics of the keys of writes, by their names without `raft_`. They add to those of the keys of actors.
    package var keyGauges: [String: Double] { ["stored_keys": Double(keyCount), "stored_key_bytes": Double(keyBytes)] }
}
