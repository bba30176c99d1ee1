/// Records the outcome of every write of a run, and compares it with what is stored at the end.
///
/// Each write has its own key and a unique value, so it is always clear whether it was applied.
package struct WriteLedger: Sendable {
    package enum Outcome: Hashable, Sendable {
        /// The cluster acknowledged the write.
        case acknowledged
        /// The write was not applied and never will be. The value is the kind of the error.
        case refused(String)
        /// The write may have been applied, or may still be. The value is the kind of the error.
        case unknown(String)
    }

    package struct Write: Hashable, Sendable {
        package var serial: Int
        /// When the write was due according to the rate, in nanoseconds.
        package var due: Int64
        /// When its outcome became known.
        package var ended: Int64
        package var outcome: Outcome
        package init(serial: Int, due: Int64, ended: Int64, outcome: Outcome) {
            self.serial = serial
            self.due = due
            self.ended = ended
            self.outcome = outcome
        }
    }

    package private(set) var writes: [Write] = []
    /// An example message for each kind of error.
    package private(set) var samples: [String: String] = [:]

    package init() {}

    package mutating func note(_ write: Write, message: String? = nil) {
        writes.append(write)
        switch write.outcome {
        case .acknowledged: break
        case .refused(let kind), .unknown(let kind): if let message, samples[kind] == nil { samples[kind] = message }
        }
    }

    // MARK: During the run

    /// Returns the times from when a write was due to its acknowledgement, for the writes that were due in the window.
    package func latencies(from start: Int64 = .min, to end: Int64 = .max) -> Times {
        Times(
            writes.filter { $0.outcome == .acknowledged && $0.due >= start && $0.due < end }.map { $0.ended - $0.due })
    }

    /// Returns the time of the first acknowledgement of a write that was due at `start` or later; nil if there is none
    /// yet.
    package func firstAcknowledgement(dueFrom start: Int64) -> Int64? {
        writes.lazy.filter { $0.outcome == .acknowledged && $0.due >= start }.map(\.ended).min()
    }

    package var acknowledgedMoments: [Int64] { writes.filter { $0.outcome == .acknowledged }.map(\.ended) }

    package struct ErrorCount: Codable, Hashable, Sendable {
        package var kind: String
        /// `nothingHappened` or `unknown`.
        package var outcome: String
        package var count: Int
        package var example: String?

        /// The error in one line, for people.
        package var text: String {
            let fate = outcome == "unknown" ? "may have been applied" : "not applied"
            return "\(count) × \(kind), \(fate), for example: \(example ?? "")"
        }
    }

    /// Returns the errors of writes that ended in the window, by kind and outcome.
    package func errors(from start: Int64 = .min, to end: Int64 = .max) -> [ErrorCount] {
        var counts: [Outcome: Int] = [:]
        for write in writes where write.ended >= start && write.ended < end {
            counts[write.outcome, default: 0] += 1
        }
        return counts.compactMap { outcome, count -> ErrorCount? in
            switch outcome {
            case .acknowledged: nil
            case .refused(let kind):
                ErrorCount(kind: kind, outcome: "nothingHappened", count: count, example: samples[kind])
            case .unknown(let kind): ErrorCount(kind: kind, outcome: "unknown", count: count, example: samples[kind])
            }
        }.sorted { ($0.outcome, $0.kind) < ($1.outcome, $1.kind) }
    }

    // MARK: After the run

    /// The result of comparing all outcomes with the values that were read back.
    package struct Verdict: Codable, Hashable, Sendable {
        package var made = 0
        package var acknowledged = 0
        /// Acknowledged writes that are missing or have another value.
        package var lost = 0
        package var refused = 0
        /// Refused writes that were applied anyway.
        package var refusedYetApplied = 0
        package var unknown = 0
        /// Writes with an unknown outcome that were applied, and that were not.
        package var unknownApplied = 0
        package var unknownNotApplied = 0
        /// Keys and values that no client wrote.
        package var strange = 0
        /// The serial numbers of up to ten writes that are lost, were applied although refused, or are strange.
        package var examples: [Int] = []

        /// The result in one line, for people.
        package var text: String {
            "\(made) puts: \(acknowledged) acknowledged (\(lost) lost); \(refused) refused (\(refusedYetApplied) applied anyway); \(unknown) with unknown outcome"
        }

        package var isSound: Bool { lost == 0 && refusedYetApplied == 0 && strange == 0 }
    }

    /// Compares all outcomes with the values that were read back.
    ///
    /// - Parameter found: The serial numbers that were found, and whether each has the value that was written.
    package func verdict(found: [Int: Bool]) -> Verdict {
        var verdict = Verdict()
        var rest = found
        func example(_ serial: Int) { if verdict.examples.count < 10 { verdict.examples.append(serial) } }
        for write in writes {
            verdict.made += 1
            let isThere = rest.removeValue(forKey: write.serial)
            switch write.outcome {
            case .acknowledged:
                verdict.acknowledged += 1
                if isThere != true {
                    verdict.lost += 1
                    example(write.serial)
                }
            case .refused:
                verdict.refused += 1
                if isThere != nil {
                    verdict.refusedYetApplied += 1
                    example(write.serial)
                }
            case .unknown:
                verdict.unknown += 1
                if isThere == true { verdict.unknownApplied += 1 }
                if isThere == nil { verdict.unknownNotApplied += 1 }
                if isThere == false {
                    verdict.strange += 1
                    example(write.serial)
                }
            }
        }
        verdict.strange += rest.count
        for serial in rest.keys.sorted() { example(serial) }
        return verdict
    }
}
