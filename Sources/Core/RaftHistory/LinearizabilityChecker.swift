/// Decides whether a history is linearizable (Herlihy and Wing 1990). In a linearizable history, each call can be
/// assigned one moment between its beginning and its answer, so that the calls give the observed answers if they take
/// effect one after another at these moments.
///
/// At first every key is absent. Keys are independent: a history is linearizable exactly if the part of each key is
/// (locality, §3.3 there). A call with an unknown outcome may take effect at any time after its beginning, or never.
package struct LinearizabilityChecker: Sendable {
    /// The result of a check.
    package enum Verdict: Hashable, Sendable {
        case linearizable
        /// The history is not linearizable. `explanation` names the first impossible answer and lists the calls that
        /// prove it, one per line.
        case notLinearizable(key: String, explanation: String)
        /// Neither result could be proved for this key within ``LinearizabilityChecker/maximumStepCount``. Every other
        /// key is linearizable, or also undecided.
        case undecided(key: String)
    }

    /// The maximum number of positions to examine for one key, before the result is ``Verdict/undecided(key:)``.
    ///
    /// A limit is needed because the problem is NP-complete. A history in which every write has a different value takes
    /// about one step per call.
    package var maximumStepCount: Int

    package init(maximumStepCount: Int = 10_000_000) { self.maximumStepCount = maximumStepCount }

    /// Checks whether every call can have happened at one moment between its beginning and its answer.
    package func check(_ history: [HistoryOperation]) -> Verdict {
        var places: [[UInt8]: Int] = [:]
        var keys: [(key: String, operations: [HistoryOperation])] = []
        for operation in history {
            // Keys are compared by bytes, because `String` treats two encodings of one accented letter as equal.
            let place = places[Array(operation.key.utf8), default: keys.count]
            if place == keys.count {
                places[Array(operation.key.utf8)] = place
                keys.append((operation.key, []))
            }
            keys[place].operations.append(operation)
        }
        var undecided: String?
        for (key, operations) in keys {
            var search = RegisterSearch(operations)
            switch search.run(maximumStepCount: maximumStepCount) {
            case .explained: continue
            case .tooLong: undecided = undecided ?? key
            case .impossible:
                let explanation = Contradiction(in: operations, maximumStepCount: maximumStepCount)
                return .notLinearizable(key: key, explanation: explanation.description)
            }
        }
        return undecided.map { .undecided(key: $0) } ?? .linearizable
    }
}
