internal import Raft

/// The answers of all hosts about several groups.
struct LayoutSurvey: Sendable {
    /// The answers about each group, in the order of the names that were asked about.
    var reports: [Reports]
    /// The hosts that have left a question unanswered.
    var silent: Set<NodeID> = []

    /// The groups that no answering host has ever had.
    var unknownIndexes: [Int] { reports.indices.filter { reports[$0].allSatisfy { $0.report.knowledge == .unknown } } }
}

extension HostConnections {
    /// Asks all hosts about each group, which wakes none.
    func survey(_ names: [String], _ done: @escaping @Sendable (LayoutSurvey) -> Void) {
        let found = Locked(LayoutSurvey(reports: Array(repeating: [], count: names.count)))
        let all = Countdown(on: loop) { done(found.withLock { $0 }) }
        for (index, name) in names.enumerated() {
            let answered = all.add()
            askAll(.inquire, name) { reports, failures in
                found.withLock {
                    $0.reports[index] = reports
                    $0.silent.formUnion(failures.keys)
                }
                answered()
            }
        }
        all.begin()
    }
}
