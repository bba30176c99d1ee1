internal import Raft

/// The locked directories of a recovery. If any is damaged, their intact parts are combined.
struct RecoverySources: Sendable {
    let source: OfflineDirectory
    private(set) var others: [Survivor] = []
    private(set) var condition = RecoveryPlan.Condition()
    /// The members whose intact parts show another generation than that of the source.
    private(set) var foreign: Set<NodeID> = []
    /// What the operator should know about damage.
    private(set) var notes: [String] = []
    private let compared: [OfflineLog]
    /// An ``OfflineDirectory`` releases its lock when it is dropped.
    private var whole: [OfflineDirectory] = []

    /// The directories that have the members' revocations. A member that has set its data aside may have heard of more since.
    var pathsOfRevocations: [String] { ([source.path] + compared.map(\.path)).flatMap(Self.withMember) }

    /// The directory, and for data that was set aside also the data directory that contains it.
    private static func withMember(_ path: String) -> [String] {
        guard isSetAside(path) else { return [path] }
        let member = path.split(separator: "/", omittingEmptySubsequences: false).dropLast(2)
        return [path, member.isEmpty ? "." : member.joined(separator: "/")]
    }

    /// - Parameter isDrill: whether a generation that has ended may be read.
    static func open(
        _ data: String, comparing paths: [String], acceptsLoss: Bool = false, isDrill: Bool = false,
        fileSystem: any StorageFileSystem
    ) throws(RaftError) -> RecoverySources {
        // The end of a generation matters more than any damage in it.
        if !isDrill { try checkHasNotEnded(withoutTrailingSlashes(data), fileSystem) }
        for path in [data] + paths { try checkNothingIsSetAside(in: path, fileSystem) }
        var sources = try read(data, paths, fileSystem)
        sources.condition.acceptsLoss = acceptsLoss
        do throws(RaftError) {
            // This time under the lock. Another member may know of an end that the source has missed.
            for path in isDrill ? [] : sources.pathsOfGeneration { try checkHasNotEnded(path, fileSystem) }
        } catch {
            sources.close()
            throw error
        }
        let survivor = sources.source.survivor
        // The plan refuses a witness that the cluster has recorded.
        if !survivor.configuration.isWitness(survivor.node), sources.source.manifests.first?.unfitnessAsBackup != nil {
            sources.close()
            throw RaftError(
                .invalidConfiguration,
                "recovery refused: node \(survivor.node) is a witness and holds no data; recover from another member")
        }
        for log in [sources.source.log] + sources.compared {
            if isSetAside(log.path) { sources.condition.damaged.insert(log.identity.node) }
            if ServingMarks(in: log.path, fileSystem: fileSystem).doubtAboutSnapshots != nil {
                sources.condition.outvoted.insert(log.identity.node)
            }
        }
        return sources
    }

    /// The directories that are not known to be of another generation than the source.
    private var pathsOfGeneration: [String] {
        let own = source.survivor.generation
        let fellows = zip(compared, others).filter { _, other in
            !foreign.contains(other.node) && (own == nil || other.generation == nil || other.generation == own)
        }
        return [source.path] + fellows.map(\.0.path)
    }

    private static func checkHasNotEnded(_ path: String, _ fileSystem: any StorageFileSystem) throws(RaftError) {
        for path in withMember(path) { try EndMark(in: path, fileSystem: fileSystem).check() }
    }

    private static func read(
        _ data: String, _ paths: [String], _ fileSystem: any StorageFileSystem
    ) throws(RaftError) -> RecoverySources {
        if let refusal = ServingMarks(in: data, fileSystem: fileSystem).doubtAboutSnapshots {
            guard !paths.isEmpty else { throw refusal }
            // Its log is not in doubt, and can continue another member's snapshot.
            do throws(RaftError) { return try RecoverySources(damaged: data, paths, fileSystem) } catch {
                throw error.code == .corrupt ? refusal : error
            }
        }
        do throws(RaftError) { return try RecoverySources(whole: data, paths, fileSystem) } catch {
            guard error.code == .corrupt else { throw error }
            let finding = error.finding
            do throws(RaftError) { return try RecoverySources(damaged: data, paths, fileSystem) } catch {
                guard paths.isEmpty, error.code == .corrupt else { throw error }
                throw RaftError(.corrupt, "\(finding). \(fillAdvice), or restore a backup")
            }
        }
    }

    private static let fillAdvice = "To fill the gap from other members, name their directories with --compare"

    /// Whether this is the data of an incarnation that has ended, on which no node starts again.
    private static func isSetAside(_ path: String) -> Bool {
        let names = path.split(separator: "/")
        return names.dropLast().last == "damaged" && names.last.flatMap { UInt32($0.prefix { $0 != "." }) } != nil
    }

    /// A member that rejoins may have the only copy of acknowledged writes in its old data.
    private static func checkNothingIsSetAside(in path: String, _ fileSystem: any StorageFileSystem) throws(RaftError) {
        func end(_ path: String) -> LogID? {
            guard let found = try? SalvagedDirectory(path, fileSystem: fileSystem) else { return nil }
            found.log.close()
            return found.last
        }
        guard case .ours(let owner)? = try? DataDirectory.contents(of: path, fileSystem: fileSystem) else { return }
        let folders = try DamagedData(in: path, cluster: owner.cluster, node: owner.node, fileSystem: fileSystem)
            .unreplaced().map { (path: $0, end: end($0) ?? .zero) }
        guard let best = folders.max(by: { $0.end < $1.end }), let own = end(path), own < best.end else { return }
        throw RaftError(
            .wrongDirectory,
            "node \(owner.node) has set its data aside in order to rejoin, and that holds more, through \(best.end); name \(best.path) instead of \(path)"
        )
    }

    private init(whole data: String, _ paths: [String], _ fileSystem: any StorageFileSystem) throws(RaftError) {
        source = try OfflineDirectory(data, fileSystem: fileSystem)
        for path in paths { whole.append(try OfflineDirectory(path, fileSystem: fileSystem)) }
        (others, compared) = (whole.map(\.survivor), whole.map(\.log))
        for path in [data] + paths {
            for found in try SnapshotDirectory.inspect(path, verifies: true, fileSystem: fileSystem) {
                _ = try found.manifest.get()
            }
        }
    }

    private init(damaged data: String, _ paths: [String], _ fileSystem: any StorageFileSystem) throws(RaftError) {
        let own = try SalvagedDirectory(data, fileSystem: fileSystem)
        var copies: [SalvagedDirectory] = []
        for path in paths { copies.append(try SalvagedDirectory(path, fileSystem: fileSystem)) }
        let filled = try FilledLog.longest(of: own, from: copies, orPrefix: !own.isOutvoted)
        source = try OfflineDirectory(own, filled)
        compared = copies.map(\.log)
        notes = filled.borrowed
        let kept = filled.recovered.last
        if kept < own.last {
            condition.ownLoss =
                "the log of node \(own.node) reaches \(own.last), but is damaged after \(kept). \(Self.fillAdvice)"
        } else if own.isEndDamaged {
            condition.ownLoss =
                "the end of the log of node \(own.node) is damaged, and it may have held more than \(kept)"
        }
        if own.isOutvoted { notes.append("node \(own.node) was outvoted, so its snapshots are not used") }
        for copy in [own] + copies {
            // What a recovery from that member would reach, so that the plan never names one that has less.
            let reached = copy.ends.count > 1 ? try? FilledLog.longest(of: copy, from: [own] + copies) : nil
            let (identity, last) = (copy.log.identity, reached?.recovered.last ?? copy.last)
            if !copy.canStart { condition.damaged.insert(copy.node) }
            if copy.isEndDamaged {
                notes.append(
                    "the log of node \(copy.node) is unreadable after \(last); acknowledged writes there may be lost")
            } else if !copy.canStart {
                notes.append("node \(copy.node) cannot start on its own data")
            }
            guard copy.log !== own.log else { continue }
            var other = Survivor(
                cluster: identity.cluster, node: identity.node, incarnation: identity.incarnation,
                hardState: copy.hardState ?? HardState(), last: last, snapshot: copy.snapshots.first?.manifest.last,
                configuration: source.survivor.configuration, configurationID: source.survivor.configurationID)
            if copy.sharesHistory(with: own) == false {
                foreign.insert(copy.node)
                other.generation = copy.snapshots.first?.manifest.bootstrap
                other.configuration = copy.configurations.first ?? other.configuration
            }
            others.append(other)
        }
    }

    func close() {
        source.close()
        for log in compared { log.close() }
    }
}
