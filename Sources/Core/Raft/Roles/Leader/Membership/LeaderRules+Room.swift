// The smallest voter limits the state, so a learner that is too small must not get a vote.

extension LeaderRules {
    /// Why a learner's disk rules out a vote, however long it catches up; nil if it does not.
    func lackOfRoom(at: Int, _ state: borrowing NodeState) -> String? {
        guard let needed = state.stateBudget?.neededCapacity else { return nil }
        let capacity = progress[at].facts.capacity
        if capacity > 0, capacity < needed {
            return
                "is too small to vote: its quota is \(capacity) bytes, and the state needs \(needed); give it a larger disk or quota, or delete data"
        }
        return progress[at].facts.isFull == true ? "has a full disk; free some space there" : nil
    }
}
