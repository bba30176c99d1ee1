internal import Raft

// Checks what the state machines apply, and what callers are told about it.

extension SafetyChecker {
    /// Returns the index at which this command was applied, or nil.
    func appliedIndex(_ serial: UInt64) -> LogIndex? { appliedSerials[serial] }

    /// Records that the client was told that this command certainly has no effect.
    func refused(_ serial: UInt64) {
        refusedSerials.insert(serial)
        if appliedSerials[serial] != nil { fail("I19", "call \(serial) was refused after it had been applied") }
    }

    func applied(_ serial: UInt64, at id: LogID, on node: NodeID, state: UInt64) {
        if let other = applied[id.index] {
            if other.serial != serial {
                fail(
                    "I5",
                    "node \(node) applied command \(serial) at \(id), but another node applied command \(other.serial)")
            } else if other.state != state {
                fail("I20", "after entry \(id), node \(node) has a different state than another node had")
            }
        } else {
            applied[id.index] = (serial, state)
            if appliedSerials.updateValue(id.index, forKey: serial) != nil {
                fail("I18", "command \(serial) was applied twice, the second time at \(id) on node \(node)")
            }
            if refusedSerials.contains(serial) { fail("I19", "call \(serial) was refused, but applied at \(id)") }
        }
        if let last = appliedOn[node], id.index <= last { fail("I5", "node \(node) applied \(id) after entry \(last)") }
        appliedOn[node] = id.index
        if Int(id.index.rawValue) > committed.count { fail("I5", "node \(node) applied \(id), which is not committed") }
    }
}
