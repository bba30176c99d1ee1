package import Raft

/// What an administrator or a host asks the leader of a group about its actors. It is sent as CBOR, and so is its answer.
///
/// It never passes ``ActorService/allows(_:)``, which programs have written with only their own calls in mind.
package enum ActorInspection: Codable, Sendable {
    /// For an ``ActorPage``. Without a kind, that has only the counts.
    case list(kind: String?, after: String?, limit: Int)
    /// For an ``ActorReport``.
    case show(kind: String, id: String)
    /// For an ``ExportPage``, which the ``ActorExporter`` makes.
    case export(ExportRequest)

    /// For the audit log and for errors.
    package var action: String {
        switch self {
        case .list(nil, _, _): "count the actors"
        case .list(let kind?, _, _): "list the actors of kind \(ActorNames.shown(name: kind))"
        case .show(let kind, let id): "show \(ActorNames.actor(kind, id))"
        case .export(let request): "export the actors of kind \(ActorNames.shown(name: request.kind))"
        }
    }

    var subject: TrapSubject {
        guard case .show(let kind, let id) = self else { return TrapSubject(.query, key: "(list)", text: action) }
        // No query has this name.
        return TrapSubject(
            .query, key: "\(kind)/(show)/\(id)", family: "\(kind)/(show)", text: "showing \(ActorNames.actor(kind, id))"
        )
    }
}

/// A node that runs an ``ActorGroup``.
package protocol ActorNode: Sendable {
    /// Nil if it leads. Only the leader knows which effects fail.
    var redirection: RaftError? { get }
    var traps: ReplicaTraps? { get }

    /// Takes constant time on the state machine's thread, where it also calls `done`.
    func copyActors(
        of kind: String, timeout: Duration?, done: @escaping @Sendable (Result<CopiedActors, RaftError>) -> Void)

    /// - Parameters:
    ///   - loop: searches the timers and encodes the answer, so that messages need not wait for that.
    ///   - done: called on any thread.
    func answer(
        _ inspection: ActorInspection, for caller: String?, timeout: Duration?, on loop: any Loop,
        done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void)
}

extension ApplicationEngine {
    package var actorNode: (any ActorNode)? { Machine.actorHooks.map { InspectedNode(node: self, actors: $0) } }
}

private struct InspectedNode<Machine: ReplicatedApplication>: ActorNode {
    let node: ApplicationEngine<Machine>
    let actors: ActorHooks<Machine>
    private var raft: RaftNode<HostedApplication<Machine>> { node.raft }
    var traps: ReplicaTraps? { raft.traps }

    func copyActors(
        of kind: String, timeout: Duration?, done: @escaping @Sendable (Result<CopiedActors, RaftError>) -> Void
    ) {
        raft.readStateWithIndex(.linearizable, timeout: timeout, forClient: true) { [actors] hosted, _ in
            do {
                let table = try actors.table(hosted.application, kind)
                done(.success(CopiedActors(target: table.target, contents: try table.usableContents())))
            } catch {
                done(.failure(RaftError(.invalidConfiguration, CodedValue.reason(error))))
            }
        } failure: {
            done(.failure($0))
        }
    }

    var redirection: RaftError? {
        raft.withStatus {
            $0.role == .leader ? nil : RaftError(.notLeader, "host \($0.id) does not lead", leader: $0.leader)
        }
    }

    func answer(
        _ inspection: ActorInspection, for caller: String?, timeout: Duration?, on loop: any Loop,
        done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void
    ) {
        let (traps, subject) = (raft.traps, inspection.subject.from(caller))
        let refuse = { @Sendable (refusal: RaftError) in
            done(.failure(refusal))
            // After a trap, this thread never ends the answers that it is collecting.
            WakeupBatch.flush()
        }
        @Sendable func scoped<Value>(_ body: () throws -> Value) -> Result<Value, RaftError> {
            if let held = traps?.refusal(of: subject) { return .failure(held) }
            return Result { try traps.run({ subject }, refuse: refuse, body) }
                .mapError { RaftError(.invalidConfiguration, CodedValue.reason($0)) }
        }
        raft.readStateWithIndex(.linearizable, timeout: timeout, forClient: true) { [self] hosted, _ in
            let prepared = scoped { try actors.inspect(inspection, hosted, node) }
            loop.post(Block { done(prepared.flatMap { scoped($0) }) })
        } failure: {
            done(.failure($0))
        }
    }
}

extension ActorGroup {
    static func prepare(
        _ inspection: ActorInspection, from hosted: borrowing HostedApplication<Self>, on node: ApplicationEngine<Self>
    ) throws -> @Sendable () throws -> [UInt8] {
        let group = hosted.application
        switch inspection {
        case .list(let kind, let after, let limit):
            let page = try group.page(of: kind, after: after, limit: limit)
            return { try CodedValue.message(page) }
        case .export: throw RaftError(.invalidConfiguration, "this host serves no exports")
        case .show(let name, let id):
            let kind = try ActorCatalog.of(Service.self).kind(named: name)
            if let index = group.index, let reason = Service.misrouting(of: name, id, to: index) {
                throw RaftError(.invalidConfiguration, reason)
            }
            func state<Target: ReplicatedActor>(of _: Target.Type) throws -> (any ReplicatedActor)? {
                try group.table(of: kind).state(of: ActorID(id)) as Target?
            }
            let (own, birth) = (try state(of: kind.type), group.table(of: kind).birth(of: ActorID(id)))
            let (context, failures) = (hosted.context, node.scheduler.failures)
            let first = ActorReport(host: node.raft.status.id.rawValue, exists: birth != nil)
            return {
                var report = first
                report.add(state: own)
                report.add(agenda: context, of: name, ActorID(id), birth: birth, failures: failures)
                return try CodedValue.message(report)
            }
        }
    }

    private func page(of kind: String?, after: String?, limit: Int) throws(RaftError) -> ActorPage {
        let catalog = ActorCatalog.of(Service.self)
        var page = ActorPage()
        for kind in catalog.kinds { page.counts[kind.name] = table(of: kind).count }
        guard let kind else { return page }
        let limit = min(max(limit, 1), ActorPage.maximumCount)
        let ids = table(of: try catalog.kind(named: kind)).ids(after: after.map { ActorID($0) }, limit: limit + 1)
        (page.ids, page.hasMore) = (ids.prefix(limit).map(\.text), ids.count > limit)
        return page
    }
}
