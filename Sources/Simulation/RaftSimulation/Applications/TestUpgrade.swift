internal import Raft
internal import RaftApplication

/// Which nodes of a ``TestCluster`` run the later of two releases, and whether both reach the same states.
final class TestUpgrade: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    var upgraded: Set<NodeID> = []
    /// Why a host would not start with the later release.
    var refusal: RaftError?
    private(set) var failure: RaftError?
    /// The version of the program with which each node has last started.
    private(set) var versions: [NodeID: UInt32] = [:]
    private var marks: [NodeID: ReplayMark] = [:]

    func makeMember<Old, New>(
        _ parts: NodeParts, _ guest: TestGuest<New>, old: TestRelease<Old>, new: TestRelease<New>
    ) throws -> SimulatedMember<New> {
        var parts = parts
        var world = TestSurroundings(guest)
        let id = parts.configuration.id
        let isNew = upgraded.contains(id)
        let isCompared = parts.configuration.comparesCodableStates && !parts.configuration.acceptsChangedReplay
        parts.configuration.applicationVersion = isNew ? new.version : old.version
        versions[id] = parts.configuration.applicationVersion
        parts.configuration.environment.replayCheck = ReplayCheck(
            earlier: marks[id], build: isNew ? "new" : "old", fingerprint: StateFingerprint.of
        ) { [self] in
            marks[id] = $0
            if isCompared { compare($0, of: id) }
        }
        if isNew { return try SimulatedMember(parts, machine: new.machine(), in: world) }
        world.perform = { [self, perform = world.perform] effect, id in
            do { return perform(try New.applicationEngineType?.adopt(effect) ?? effect, id) } catch {
                failure = RaftError(.stateMachine, "the later release cannot read the effect \(effect): \(error)")
                return error
            }
        }
        let member = try SimulatedMember(parts, machine: old.machine(), in: world)
        return SimulatedMember(member, version: old.version, seenAs: new)
    }

    private func compare(_ mark: ReplayMark, of id: NodeID) {
        for (other, known) in marks.sorted(by: { $0.key < $1.key })
        where known.entry == mark.entry && known.build != mark.build && failure == nil {
            let fields = mark.state.differences(from: known.state, start: StateFingerprint(fields: [:]))
            guard !fields.isEmpty else { continue }
            failure = RaftError(
                .stateMachine,
                "after entry \(mark.entry.index), node \(id) (version \(mark.version)) and node \(other) (version \(known.version)) differ in: \(fields.joined(separator: ", ")). Use requiredVersion or context.version for what is new"
            )
        }
    }
}

extension SimulatedMember {
    /// Shows a member of an earlier release through the types of a later one, by way of their encodings.
    fileprivate init<Old>(_ old: SimulatedMember<Old>, version: UInt32, seenAs release: TestRelease<Machine>) {
        // The simulation has one thread.
        nonisolated(unsafe) let release = release
        node = old.node
        programNode = nil
        loop = old.loop
        failOpenCalls = old.failOpenCalls
        messageCount = old.messageCount
        state = ReplicatedState { [state = old.state] wait, condition in
            state.add(wait) { machine, index in
                do { return condition(try Self.state(of: copy machine, version, at: index, as: release), index) } catch
                {
                    wait.fail(RaftError(unreadableState: error))
                    return true
                }
            }
        }
        query = { [node = old.node] consistency, timeout, body, failure in
            let read: @Sendable (borrowing Old) -> Void = { machine in
                let index = node.withStatus(\.lastApplied)
                do { body(try Self.state(of: copy machine, version, at: index, as: release)) } catch {
                    failure(RaftError(unreadableState: error))
                }
            }
            old.query(consistency, timeout, read, failure)
        }
        write = { command, key, caller, timeout, wantsID, done in
            guard command.requiredVersion <= version else {
                let reason = "the command needs version \(command.requiredVersion), and a member runs \(version)"
                return done(.failure(RaftError(.unsupportedByMembers, reason)))
            }
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            do {
                old.write(try Old.Command(decoding: bytes[...]), key, caller, timeout, wantsID) { result in
                    done(result.flatMap { written in Self.output(written.output).map { (output: $0, id: written.id) } })
                }
            } catch {
                let reason = "version \(version) cannot read the command; give it a higher requiredVersion: \(error)"
                done(.failure(RaftError(.corrupt, reason)))
            }
        }
    }

    private static func state<Old: StateMachine>(
        of old: consuming Old, _ version: UInt32, at index: LogIndex, as release: TestRelease<Machine>
    ) throws -> Machine {
        typealias Stored = StateMachineSession<Machine>.Stored
        let (bytes, last) = (try Stored.bytes(of: old.snapshot(for: version)), LogID(term: 1, index: index))
        var (machine, contents) = (release.machine(), SnapshotContents(try Stored(bytes, through: 0).reader(last)))
        try machine.restore(&contents, through: last)
        return machine
    }

    private static func output<Old: Sendable>(_ old: Old) -> Result<Machine.Output, RaftError> {
        if let same = old as? Machine.Output { return .success(same) }
        guard let bytes = OutputCodec<Old>.found?.encode(old),
            let output = try? OutputCodec<Machine.Output>.found?.decode(bytes[...])
        else {
            return .failure(
                RaftError(.corrupt, "the output \(old) cannot be read as \(Machine.Output.self)", outcome: .unknown))
        }
        return .success(output)
    }
}

extension RaftError {
    fileprivate init(unreadableState error: any Error) {
        self.init(.stateMachine, "the later release cannot read the earlier one's state: \(error)")
    }
}
