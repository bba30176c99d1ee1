internal import CProtobufC
internal import CRaftProtos
package import Logging
package import NIOCore
package import Raft

/// Passes revocation lists between members. They are signed, so that needs neither a leader nor trust in the sender.
///
/// Whoever dials a member sends its lists before anything else. It then asks once a second, and either side sends its lists
/// again if they have changed. Lists may be long, so a worker thread reads them.
///
/// These calls are the only regular ones between processes of every kind, so they also carry the reports of a `HoldExchange`.
package final class RevocationExchange: Sendable {
    /// `raft.peer.v1.Revocations`.
    struct Message {
        /// The version of the other side that the sender has.
        var known: UInt64 = 0
        var version: UInt64
        var lists: [UInt8] = []
        var holds: [UInt8] = []

        var encoded: [UInt8] {
            var message = Raft__Peer__V1__Revocations()
            raft__peer__v1__revocations__init(&message)
            (message.known, message.version) = (known, version)
            return ProtobufCodec.lending(lists) { lists in
                ProtobufCodec.lending(holds) { holds in
                    message.lists = lists
                    message.holds = holds
                    return ProtobufCodec.encode(message)
                }
            }
        }

        static func decode(_ bytes: [UInt8]) throws(RPCStatus) -> Message {
            try ProtobufCodec.decode(bytes, budget: 4 << 20, unpack: raft__peer__v1__revocations__unpack) {
                Message(
                    known: $0.pointee.known, version: $0.pointee.version, lists: ProtobufCodec.bytes($0.pointee.lists),
                    holds: ProtobufCodec.bytes($0.pointee.holds))
            }
        }
    }

    private static let interval = TimeAmount.seconds(1)
    /// How long clients wait at a start for members that do not answer.
    private static let patience = Duration.seconds(2)

    let fence: SelfFence
    private let contexts: [TLSContext]
    private let logger: Logger
    private let holds = Locked<HoldExchange?>(nil)
    private let worker: any Loop
    private let startedEmpty = Locked(false)
    /// The members that have called since the start.
    private let callers = Locked<Set<Principal>>([])
    private let cached = Locked(KnownRevocations())
    /// Held while the next value of `cached` is computed.
    private let updating = CriticalSection()
    private let start = Locked<(rules: FirstExchangeRules, done: Block?)>((FirstExchangeRules(), nil))

    package init(_ main: TLSContext, peers: TLSContext?, worker: any Loop, logger: Logger) {
        contexts = [main] + (peers.map { $0 === main ? [] : [$0] } ?? [])
        self.worker = worker
        self.logger = logger
        fence = SelfFence(contexts, logger: logger)
        for context in contexts { context.onRevision.set { [weak self] _ in self?.update() } }
        update()
    }

    package var own: KnownRevocations { cached.withLock { $0 } }

    private func update() {
        updating.withLock {
            var new = own
            new.update(from: contexts)
            _ = cached.withLock { exchange(&$0, with: new) }
        }
        fence.update()
    }

    /// Adds revocations from this machine's own disk.
    package func remember(_ kept: RevokedSerials) { logger.note(contexts.flatMap { $0.remember(kept) }) }

    /// Takes lists in PEM, and ends the connections that they revoke.
    ///
    /// - Returns: the closed connections; nil if no trusted authority has signed any list.
    @discardableResult
    package func learn(_ text: [UInt8], from sender: Principal) -> [DroppedConnection]? {
        guard !text.isEmpty else { return nil }
        let before = own.lists
        guard text != before else { return [] }
        let found = RevocationList.embedded(in: text)
        let results = contexts.map { $0.learn(found, with: text) }
        let dropped = results.flatMap(\.dropped)
        if own.lists != before {
            logger.notice(
                "took a revocation list from \(sender): \(own.report.all.count) revoked, \(dropped.count) connections ended"
            )
        }
        logger.note(dropped)
        return results.contains { $0.count > 0 } ? dropped : nil
    }

    /// Says which limit one of these lists has met when it was learned; nil if none.
    package func shortfall(of text: [UInt8]) -> String? {
        let found = RevocationList.embedded(in: text)
        return contexts.flatMap { context in
            let known = context.revocations.withLock { $0 }
            let signers = ListSigners(context.current.contents.signers, and: text)
            return found.compactMap { known.shortfall(of: $0, signedBy: signers) }
        }.first
    }

    // MARK: Connections

    package func carry(_ exchange: HoldExchange) { holds.withLock { $0 = exchange } }

    private func holdReport(for member: Principal) -> [UInt8] {
        guard let id = member.node else { return [] }
        return holds.withLock { $0 }?.report(for: id) ?? []
    }

    private func take(holdReport: [UInt8], from member: Principal) {
        if let id = member.node { holds.withLock { $0 }?.receive(holdReport, from: id) }
    }

    /// Learns the lists of a member, and then calls `done` on any thread.
    private func take(
        _ lists: [UInt8], from member: Principal, atOnce: Bool = false, done: @escaping @Sendable () -> Void = {}
    ) {
        let work = Block { [self] in
            learn(lists, from: member)
            noteStart { $0.heard(member.node) }
            done()
        }
        if atOnce || lists.isEmpty { work.activate() } else { worker.post(work) }
    }

    func offer(in table: inout ServiceTable) {
        table.register(PeerMethods.revocations) { [self] call in
            do throws(RPCStatus) {
                let request = try Message.decode(call.request)
                take(holdReport: request.holds, from: call.principal)
                let isFirst = callers.withLock { $0.insert(call.principal).inserted }
                take(request.lists, from: call.principal, atOnce: isFirst && startedEmpty.withLock { $0 }) { [self] in
                    let own = own
                    call.respond(
                        Message(
                            version: own.version, lists: request.known == own.version ? [] : own.lists,
                            holds: holdReport(for: call.principal)
                        ).encoded)
                }
            } catch {
                call.fail(error)
            }
        }
    }

    /// Call it for each attempt to connect to a member, before any other call.
    func dialled(_ address: String, _ result: Result<RPCConnection, RPCStatus>) {
        switch result {
        case .success(let connection): ask(connection.sockets, known: 0, sent: 0)
        case .failure: noteStart { $0.failed(address) }
        }
    }

    /// - Parameter sent: the own version that the other side has.
    private func ask(_ sockets: SocketSeries, known: UInt64, sent: UInt64) {
        let (own, socket, server) = (own, sockets.current, sockets.server)
        let isNew = own.version != sent
        let request = Message(
            known: isNew ? 0 : known, version: own.version, lists: isNew ? own.lists : [],
            holds: holdReport(for: server))
        let call = ClientCall(
            PeerMethods.revocations, request.encoded, deadline: .now() + .seconds(30), endsInDoubt: false)
        call.onCompletion { [self, weak sockets, eventLoop = socket.channel.eventLoop] result in
            let answer = try? Message.decode(result.get())
            if let answer {
                take(holdReport: answer.holds, from: server)
                take(answer.lists, from: server)
            }
            // After a change there, it may take lists that it has ignored before.
            let hasTaken = answer.map { isNew || $0.version == known } ?? false
            eventLoop.scheduleTask(in: Self.interval) { [self, weak sockets] in
                guard let sockets else { return }
                ask(sockets, known: answer?.version ?? 0, sent: hasTaken ? own.version : 0)
            }
        }
        _ = socket.outbox.post(.call(call))
    }

    // MARK: A start

    /// For a process that begins without data, and so does not let its clients wait. It reads the first lists of each member on
    /// the event loop, so that no entry or snapshot overtakes them.
    package func readFirstListsAtOnce() { startedEmpty.withLock { $0 = true } }

    /// Calls `done` once this process has the lists of the other members, or cannot get them.
    package func awaitLists(of otherCount: Int, on eventLoop: any EventLoop, _ done: @escaping @Sendable () -> Void) {
        start.withLock { $0.done = Block(done) }
        noteStart { $0.otherCount = otherCount }
        eventLoop.scheduleTask(in: Self.patience.timeAmount) { [weak self] in self?.noteStart { $0.otherCount = 0 } }
    }

    /// Connects to members only for their lists. A follower would otherwise wait for its leader's call.
    package func fetch(
        from members: [NodeID: String], _ routes: PeerRoutes, on loop: any EventLoop, limits: TransportLimits
    ) {
        for (id, address) in members {
            let dial = routes.dial(to: address, purpose: .peer, on: loop, limits: limits) {
                Self.keepOpen($0, on: loop)
            }
            dial.begin(timeout: Self.patience) { $0.node == id ? nil : "it is not node \(id)" }
        }
    }

    /// Keeps a connection that nothing else uses until the lists have been exchanged.
    static func keepOpen(_ result: Result<RPCConnection, RPCStatus>, on loop: any EventLoop) {
        loop.scheduleTask(in: patience.timeAmount) { withExtendedLifetime(result) {} }
    }

    private func noteStart(_ change: (inout FirstExchangeRules) -> Void) {
        let done = start.withLock { start in
            change(&start.rules)
            return start.rules.isComplete ? start.done.take() : nil
        }
        done?.activate()
    }
}

/// Decides when a process that starts has heard enough members: those that make a majority with it, or all that it can
/// reach. Pure.
struct FirstExchangeRules {
    /// Nil until it is known.
    var otherCount: Int?
    private var heard: Set<NodeID> = []
    private var failed: Set<String> = []

    var isComplete: Bool { otherCount.map { heard.count * 2 >= $0 || heard.count + failed.count >= $0 } ?? false }

    mutating func heard(_ member: NodeID?) { if let member, !isComplete { heard.insert(member) } }
    mutating func failed(_ address: String) { if !isComplete { failed.insert(address) } }
}
