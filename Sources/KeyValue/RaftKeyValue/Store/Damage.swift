internal import Raft

/// The error for a state whose files are not as they were written.
package struct DamagedState: Error, CustomStringConvertible {
    let reason: String
    package var description: String {
        "the key-value state of this node is damaged: \(reason); it is rebuilt from the snapshot and the log when the node restarts, which `raft serve` does by itself"
    }
}

/// Remembers the first damage that a reader or the writer of a state has found, on any thread.
final class DamageAlarm: Sendable {
    private let first = Locked<DamagedState?>(nil)
    private let handler = LockedFunction<DamagedState>()

    var damage: DamagedState? { first.withLock { $0 } }

    func onFirst(_ body: @escaping @Sendable (DamagedState) -> Void) { handler.set(body) }

    /// Returns the error to throw.
    func raise(_ reason: String) -> DamagedState {
        let damage = DamagedState(reason: reason)
        let isFirst = first.withLock { first in
            defer { first = first ?? damage }
            return first == nil
        }
        if isFirst { handler(damage) }
        return damage
    }
}
