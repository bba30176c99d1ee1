internal import RaftProcess
internal import RaftStorage

/// Decides whether a program may start on the data of another one. Nodes, hosts and `replayRaftDirectory` all ask it.
package struct ReleaseCheck: Sendable {
    /// The outline of this program, as it is stored and sent to other hosts.
    package var encoded: [UInt8] { outline.encoded }
    package private(set) var outline: ReleaseOutline
    private let earlier: [UInt8]?
    private let settings: ProcessSettings
    private let warn: @Sendable (String) -> Void

    /// Blocks.
    ///
    /// - Parameter initial: the state before the first command; nil if each group has its own.
    package init<Engine: ServingEngine>(
        of _: Engine.Type, initial: Engine.Replicated?, _ settings: ProcessSettings,
        warn: @escaping @Sendable (String) -> Void
    ) {
        self.settings = settings
        self.warn = warn
        do { earlier = try settings.releaseFile.read() } catch {
            earlier = nil
            warn("this start does not compare the program with the last one: \(error.message)")
        }
        let start = ReleaseOutline.Start(code: settings.system.code, earlier: earlier)
        outline = ReleaseOutline.$mayFork.withValue(settings.changesProcess) {
            Engine.outline(
                initial: initial, version: settings.node.applicationVersion, build: settings.system.build, start: start)
        }
        if settings.changesProcess, !outline.probeFailures.isEmpty {
            let reasons = outline.probeFailures.prefix(8).joined(separator: "; ")
            warn(
                "this start cannot compare some stored types with other releases, and keeps what was recorded about them: \(reasons); see docs/reference/safeguards.md"
            )
        }
        if let earlier { outline.noteNewMessages(since: earlier) }
    }

    /// A host on a new machine knows the earlier release only from the others.
    package mutating func noteNewMessages(beside hosts: [NodeID: [UInt8]]) {
        for (_, other) in hosts.sorted(by: { $0.key < $1.key }) { outline.noteNewMessages(since: other) }
    }

    /// False if this program was the last to run on the data.
    package var isNewProgram: Bool { earlier.map(outline.isSame) != true }

    /// Runs all checks. Blocks, and writes nothing.
    ///
    /// - Parameters:
    ///   - hosts: the outlines of the programs on other hosts.
    ///   - logger: hears what is about to run, in case that traps.
    /// - Throws: if the program must not start.
    package func run<Machine>(
        on replicas: [StoredReplica<Machine>], hasData: Bool, beside hosts: [NodeID: [UInt8]] = [:], logger: Logger?
    ) throws(RaftError) {
        // First, because it runs no entry, and names a mistake most exactly.
        try ReleaseOutline.$mayFork.withValue(settings.changesProcess) {
            Result { () throws(RaftError) in try compareOutlines(hasData: hasData, hosts: hosts) }
        }.get()
        for replica in replicas where replica.needsTrial {
            do throws(RaftError) {
                // Each replica's start makes this replay, which is early enough for a single node. On a host, other groups
                // could have raised their versions by then, and neither program could run all of them.
                if replica.group != nil { try replica.replayLog() }
                try replica.rehearse(logger: logger)
            } catch {
                guard let group = replica.group else { throw error }
                throw RaftError(
                    error.code, "host \(settings.node.id) does not start, because of group \(group): \(error.message)")
            }
        }
    }

    /// Records this program for the next start. Blocks.
    package func accept() {
        guard earlier != encoded else { return }
        do { try settings.releaseFile.write(encoded) } catch {
            warn("cannot record this program for the check at the next start: \(error.message)")
        }
    }

    /// Returns the check of what the replicas find in their snapshots and logs.
    ///
    /// - Parameter onRefusal: hears that the program must end.
    package func shapeCheck(onRefusal: @escaping @Sendable (RaftError) -> Void = { _ in }) -> ShapeCheck {
        ShapeCheck(outline) { [file = settings.releaseFile, warn] misfit in
            // A corrected program need not fit this one.
            do throws(RaftError) { try file.remove() } catch {
                warn("remove \(file.path) before the next start: \(error.message)")
            }
            onRefusal(misfit)
        }
    }

    /// Takes ``accept()`` back after a start that was refused, so that the next program is compared with one that has run.
    func withdraw() {
        guard let earlier, earlier != encoded else { return }
        do {
            if try settings.releaseFile.read() != nil { try settings.releaseFile.write(earlier) }
        } catch {
            warn("cannot restore the record of the last program that has run: \(error.message)")
        }
    }

    private func compareOutlines(hasData: Bool, hosts: [NodeID: [UInt8]]) throws(RaftError) {
        try judge(outline.flaws(after: earlier, hasData: hasData), "this program has a fault", remedy: "Correct it")
        let remedy = ReleaseOutline.remedyForChange
        if let earlier, isNewProgram, hasData {
            let wasUnchecked = ReleaseOutline.hasDeferredChecks(earlier)
            let other = wasUnchecked ? "an earlier one" : "the last one"
            let state =
                wasUnchecked
                ? "The last start could not examine all types, and may have run this program already"
                : "Nothing was changed, so that one still starts"
            try judge(
                outline.objections(to: earlier) ?? [], "this program does not fit \(other) on \(settings.directory)",
                remedy: "\(state). \(remedy)")
        }
        for (host, other) in hosts.sorted(by: { $0.key < $1.key }) where !outline.isSame(as: other) {
            try judge(
                outline.objections(to: other) ?? [], "this program does not fit that of host \(host)", remedy: remedy)
        }
    }

    private func judge(_ objections: [ReleaseOutline.Objection], _ finding: String, remedy: String) throws(RaftError) {
        if let warning = try objections.judge(finding, remedy: remedy, settings.node) { warn(warning) }
    }
}

extension ProcessSettings {
    fileprivate var releaseFile: ReleaseFile { ReleaseFile(in: directory, fileSystem: system.fileSystem) }
}
