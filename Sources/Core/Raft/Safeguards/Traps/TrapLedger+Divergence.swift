// A repair makes the replicas equal, but not the books right. So the ledger keeps a report until an operator clears it, and
// members pass it on like a hold. It holds nothing.

extension TrapLedger {
    /// Stands for all reports in the place of an id.
    package static let allDivergences = "divergence"
    static let maximumDivergenceCount = 100
    private static let maximumCountPerGroup = 10

    /// The open reports, each once. Those that name an actor come first.
    package var divergences: [Trap] {
        var ids: Set<String> = []
        let open = all.filter { $0.state == .diverged && ids.insert($0.id).inserted }
        return open.filter { !$0.subject.key.isEmpty } + open.filter(\.subject.key.isEmpty)
    }

    /// Does not block. The report counts from the next ``recordDivergences()`` on.
    ///
    /// - Parameter place: such as an actor; empty if it is not known. Each has at most one report.
    func reportDivergence(in cluster: String, at place: String = "", _ finding: String) {
        let subject = TrapSubject(.state, key: place, text: finding)
        let report = Trap(number: drawNumber(), cluster: cluster, build: "", subject: subject, state: .diverged)
        newDivergences.withLock { if Self.hasRoom(for: report, among: $0) { $0.append(report) } }
    }

    /// Returns the reports that are new. It may wait for the disk.
    package func recordDivergences() -> [Trap] {
        let found = newDivergences.withLock { exchange(&$0, with: []) }
        guard !found.isEmpty else { return [] }
        var recorded: [Trap] = []
        change { traps in
            for report in found where Self.hasRoom(for: report, among: traps) {
                traps.append(report)
                recorded.append(report)
            }
        }
        return recorded
    }

    private static func hasRoom(for report: Trap, among traps: [Trap]) -> Bool {
        let open = traps.filter { $0.state == .diverged }
        let places = Set(open.filter { $0.cluster == report.cluster }.map(\.subject.key))
        return open.count < maximumDivergenceCount && places.count < maximumCountPerGroup
            && !places.contains(report.subject.key)
    }
}

extension TrapScope {
    /// Reports a divergence of the replica whose entries the caller is applying. A trial replay reports nothing.
    package static func reportDivergence(at place: String, _ finding: String) {
        ofCaller?.traps.reportDivergence(at: place, finding)
    }
}

extension ReplicaTraps {
    func reportDivergence(at place: String = "", _ finding: String) {
        ledger.reportDivergence(in: cluster, at: place, finding)
    }
}
