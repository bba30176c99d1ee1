package import Raft

/// A recovery that an operator has confirmed, but that only the program with the state machine can carry out. It stands in
/// the file `<directory>.recover` beside the new data directory, until a start on that directory has done it.
///
/// The file begins with the line `swift-raft recovery` and a line with the survivor's directory. These lines follow as
/// needed:
///
///     ADDRESS                 the node's new address
///     compare DIR             for each copy that fills the survivor's gaps
///     accept loss
///     floor INDEX             always together with the next line
///     supersede source ID…    `drill` or `-` replaces `source` if the survivor's own generation is not superseded
package struct RecoveryOrder {
    private static let title = "swift-raft recovery"
    private static let copyMark = "compare "
    private static let lossMark = "accept loss"
    private static let floorMark = "floor "
    private static let supersedeMark = "supersede "

    /// The survivor's directory.
    package let source: String
    /// The node's new address; nil for its old one.
    private let address: String?
    /// The directories that fill the gaps of a damaged survivor.
    private let copies: [String]
    private let acceptsLoss: Bool
    package var succession = Succession(supersedesSource: true)
    private let directory: String
    private let fileSystem: any StorageFileSystem = POSIXFileSystem()
    package var path: String { directory + ".recover" }

    package init(
        from source: String, into directory: String, address: String?, copies: [String] = [], acceptsLoss: Bool = false
    ) {
        self.acceptsLoss = acceptsLoss
        self.copies = copies
        self.source = source
        self.directory = withoutTrailingSlashes(directory)
        self.address = address
    }

    /// Returns nil if there is none for the directory.
    package init?(for directory: String) throws(RaftError) {
        let path = withoutTrailingSlashes(directory) + ".recover"
        guard (try? POSIXFileSystem().kind(of: path)) == .file else { return nil }
        let all = POSIXFileSystem().lines(of: path) ?? []
        let marks = [Self.copyMark, Self.floorMark, Self.supersedeMark]
        let lines = all.filter { !marks.contains(where: $0.hasPrefix) && $0 != Self.lossMark }
        let copies = all.filter { $0.hasPrefix(Self.copyMark) }.map { String($0.dropFirst(Self.copyMark.count)) }
        guard lines.first == Self.title, (2...3).contains(lines.count), let succession = Self.succession(in: all)
        else {
            throw RaftError(
                .corrupt, "\(path) cannot be read as a recovery; remove it, and run `raft recover apply` again")
        }
        self.init(
            from: lines[1], into: directory, address: lines.count == 3 ? lines[2] : nil, copies: copies,
            acceptsLoss: all.contains(Self.lossMark))
        self.succession = succession
    }

    /// Nil if the lines are malformed.
    private static func succession(in lines: [String]) -> Succession? {
        var succession = Succession(supersedesSource: true)
        for line in lines {
            let words = line.split(separator: " ").dropFirst()
            if line.hasPrefix(floorMark) {
                guard let floor = words.first.flatMap({ UInt64($0) }) else { return nil }
                succession.indexFloor = floor
            } else if line.hasPrefix(supersedeMark) {
                (succession.supersedesSource, succession.isDrill) = (words.first == "source", words.first == "drill")
                succession.others = words.dropFirst().compactMap { UInt64($0, radix: 16) }
                guard succession.others.count == words.count - 1 else { return nil }
            }
        }
        return succession
    }

    /// - Throws: ``RaftError/Code/wrongDirectory`` if the new directory is in use.
    package func write() throws(RaftError) {
        guard case .empty = try DataDirectory.contents(of: directory) else {
            throw RaftError(.wrongDirectory, "\(directory) is not empty; name a new directory")
        }
        var lines = [Self.title, source] + (address.map { [$0] } ?? []) + copies.map { Self.copyMark + $0 }
        if acceptsLoss { lines.append(Self.lossMark) }
        // Always both: an earlier release then refuses the order, and takes neither line for an address.
        if succession != Succession(supersedesSource: true) {
            let kind = succession.supersedesSource ? "source" : succession.isDrill ? "drill" : "-"
            let words = [kind] + succession.others.map { String($0, radix: 16) }
            lines += [Self.floorMark + "\(succession.indexFloor)", Self.supersedeMark + words.joined(separator: " ")]
        }
        try fileSystem.replace(path, with: Array((lines.joined(separator: "\n") + "\n").utf8))
    }

    /// Carries out the recovery, or finishes an interrupted one, and removes the order. A refusal removes it too.
    ///
    /// - Parameters:
    ///   - check: returns the check of the replay, given the survivor's mark.
    ///   - ask: returns the answers of the old members. They may have come back since the order was written.
    package func carryOut<Machine: StateMachine>(
        settings: Configuration, check: (ReplayMark) -> ReplayCheck? = { _ in nil },
        ask: (Survivor) async throws(RaftError) -> [OldMember], machine: () -> sending Machine
    ) async throws(RaftError) {
        let isFinished = try OfflineRecovery.finish(
            data: source, into: directory, isDrill: succession.isDrill, wasEmpty: true, fileSystem: fileSystem)
        if !isFinished {
            var generator = SystemRandomNumberGenerator()
            let recovery = try OfflineRecovery(
                data: source, comparing: copies, address: address, acceptsLoss: acceptsLoss, succession: succession,
                using: &generator)
            defer { recovery.close() }
            let survivor = recovery.plan.survivor
            guard survivor.node == settings.id, survivor.cluster == settings.cluster else {
                throw RaftError(
                    .wrongDirectory,
                    "\(path) recovers node \(survivor.node) of cluster \(survivor.cluster), and this is node \(settings.id) of \(settings.cluster)"
                )
            }
            let answers = succession.isDrill ? [] : try await ask(survivor)
            do throws(RaftError) { try recovery.plan.check(against: answers) } catch {
                // Otherwise a later start would recover as soon as the members that object are silent for a moment.
                try remove()
                throw RaftError(
                    error.code,
                    "\(error.message). The order \(path) is removed, and nothing else was changed. To try again, repeat `raft recover apply`; to give the recovery up, start on \(source)"
                )
            }
            var settings = settings
            settings.environment.replayCheck = (try? ReplayMarkFile(in: source, of: survivor.incarnation).read())
                .flatMap(check)
            try recovery.apply(into: directory, settings: settings, machine: machine)
        }
        try remove()
    }

    private func remove() throws(RaftError) {
        try fileSystem.remove(path)
        // Otherwise the order could return after a power cut, when the old directory is gone.
        try fileSystem.syncDirectory(path.lastIndex(of: "/").map { String(path[...$0]) } ?? ".")
    }
}
