internal import Raft

extension ReleasedWire {
    /// Whether an error without the field `is_held` is a hold all the same. Members of 0.5.0 say that only in their text.
    package static func isHold(_ text: String) -> Bool {
        text.contains(Trap.remedy)
    }
}
