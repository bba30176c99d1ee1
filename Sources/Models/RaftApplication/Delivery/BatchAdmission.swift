internal import Raft
internal import Synchronization

/// Checks arriving messages at the leader, so that only entries which every member can apply enter the log.
///
/// A message that cannot be applied enters the log with a refusal, and so goes back to its sender, or is parked if it is
/// held. One that cannot be applied yet ends the batch, and the sender repeats it.
struct BatchAdmission<Machine: ReplicatedApplication>: Sendable {
    private enum Decision {
        /// - Parameter endsBatch: whether its check has used up the time for the batch.
        case propose([UInt8], endsBatch: Bool)
        case notYet(RaftError)
    }

    /// The result of running the program's decoder on a message.
    private struct Check {
        var requiredVersion: UInt32
        var refusal: String?
        var wasSlow = false
    }

    private struct SlowMessage {
        let bytes: [UInt8]
        let check: Check
    }

    /// What is the same for all messages of a batch.
    private struct Conditions {
        /// The group's version of the service.
        let version: UInt32
        let node: RaftNode<HostedApplication<Machine>>
        let parking: ParkingUsage.Excess?
        let traps: ReplicaTraps?
        let loop: any Loop
        let deadline: Instant
        let slowMessages: [MessageRoute: SlowMessage]
    }

    let pressure: MessagePressure
    private let actors: ActorHooks<Machine>
    private let readerCheck: ReaderCheck<Machine>?
    private let maximumCommandBytes: Int
    /// The last message of each route that took long to check. A slow check makes this member hand its leadership over.
    /// If nobody remembered the result, each leader would do so in each attempt.
    private let slowMessages = Locked<[MessageRoute: SlowMessage]>([:])

    init(
        _ actors: ActorHooks<Machine>, pressure: MessagePressure, readerCheck: ReaderCheck<Machine>?,
        maximumCommandBytes: Int
    ) {
        self.actors = actors
        self.pressure = pressure
        self.readerCheck = readerCheck
        self.maximumCommandBytes = maximumCommandBytes
    }

    /// Returns commands for the first entries; the sender repeats the rest.
    func admit(_ entries: EncodedBatch.SubSequence, at node: RaftNode<HostedApplication<Machine>>) throws
        -> [EncodedCommand]
    {
        let version: Result<UInt32, RaftError> = node.withStatus { status in
            guard status.leader?.id == status.id else {
                return .failure(RaftError(.notLeader, "node \(status.id) does not lead", leader: status.leader))
            }
            return .success(status.applicationVersion)
        }
        let inForce = try version.get()
        let level = pressure.level
        let conditions = Conditions(
            version: inForce, node: node,
            parking: level?.parking, traps: node.traps, loop: node.loop,
            deadline: node.loop.now + HangWatch.interval,
            slowMessages: slowMessages.withLock { $0 })
        guard level?.isLogBehind != true else {
            throw RaftError(.overloaded, "its actors send messages faster than its log takes them")
        }
        let current = CurrentEntry()
        let subject: @Sendable () -> TrapSubject = { Self.subject(of: entries[current.position].entry) }
        return try conditions.traps.run(subject) {
            var commands: [EncodedCommand] = []
            commands.reserveCapacity(entries.count)
            for position in entries.indices {
                current.enter(position)
                conditions.traps?.noteProgress()
                switch try decide(on: entries[position].entry, conditions) {
                case .notYet(let reason):
                    if commands.isEmpty { throw reason }
                    return commands
                case .propose(let bytes, let endsBatch):
                    commands.append(EncodedCommand(bytes, requiredVersion: 0, session: nil))
                    if endsBatch { return commands }
                }
            }
            return commands
        }
    }

    private func decide(on entry: [UInt8], _ conditions: Conditions) throws -> Decision {
        guard case .delivery(var delivery) = try DeliveryEntry(command: entry[...]) else {
            throw RaftError(.corrupt, "a batch holds an entry that is no message")
        }
        let message = try AddressedMessage(decoding: delivery.message)
        // Replies and returned messages are no new work, and are parked beyond the limit.
        if delivery.refusal == nil, message.purpose == .message, !delivery.isParked {
            delivery.refusal = conditions.parking?.refusal(ofWorkFor: message.receiver)
        }
        if delivery.refusal == nil, let hold = message.hold(in: conditions.traps) {
            // Its decoder is slow at another member, and may still return.
            guard hold.code != .unavailable else { return .notYet(hold) }
            guard !delivery.isParked else { return .notYet(hold) }
            delivery.refusal = hold.message
            delivery.isHeld = true
        }
        var check = Check(requiredVersion: message.requiredVersion, refusal: delivery.refusal)
        if check.requiredVersion <= conditions.version, check.refusal == nil {
            check = decode(message, of: delivery, conditions)
            if let reason = reasonToWait(for: message, after: check, at: conditions.node) { return .notYet(reason) }
        }
        guard check.requiredVersion <= conditions.version else {
            let text =
                "it has version \(conditions.version) of the service, and a message needs \(check.requiredVersion); update its hosts, and raise the version"
            return .notYet(RaftError(.unsupportedByMembers, text))
        }
        if check.refusal == nil, entry.count <= maximumCommandBytes { return .propose(entry, endsBatch: check.wasSlow) }
        delivery.refusal = check.refusal
        delivery.fit(into: maximumCommandBytes)
        return .propose(DeliveryEntry.delivery(delivery).command, endsBatch: check.wasSlow)
    }

    /// A message that only some releases can decode waits, whichever of them leads.
    private func reasonToWait(
        for message: AddressedMessage, after check: Check, at node: RaftNode<HostedApplication<Machine>>
    ) -> RaftError? {
        guard let failure = check.refusal else { return readerCheck?.refusal(of: message, at: node) }
        return readerCheck?.refusal(ofUndecodable: message, because: failure, at: node)
    }

    private func decode(_ message: AddressedMessage, of delivery: Delivery, _ conditions: Conditions) -> Check {
        if let known = conditions.slowMessages[delivery.route], known.bytes[...] == delivery.message {
            return known.check
        }
        var check = Check(requiredVersion: message.requiredVersion)
        do {
            let rules = conditions.node.gate.codingModeForSenders
            check.requiredVersion = try rules.run { try actors.requiredVersion(message) }
        } catch {
            check.refusal = CodedValue.reason(error)
        }
        check.wasSlow = conditions.loop.now >= conditions.deadline
        if check.wasSlow {
            slowMessages.withLock { $0[delivery.route] = SlowMessage(bytes: Array(delivery.message), check: check) }
        }
        return check
    }

    private static func subject(of entry: [UInt8]) -> TrapSubject {
        guard case .delivery(let delivery)? = try? DeliveryEntry(command: entry[...]),
            let message = try? AddressedMessage(decoding: delivery.message)
        else { return TrapSubject(.command, key: "", text: "a damaged message between actors") }
        return message.decodingSubject
    }
}

/// Which entry of a batch is being checked, so that a trap can be named.
private final class CurrentEntry: Sendable {
    private let current = Atomic(0)

    var position: Int { current.load(ordering: .relaxed) }

    /// Not inlined: the optimizer may drop a store that only a trap would leave visible.
    @inline(never)
    func enter(_ position: Int) { current.store(position, ordering: .relaxed) }
}
