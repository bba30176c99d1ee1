internal import Raft
internal import Synchronization

/// The types of a service by their stored names.
///
/// It is not generic over the service, because each use would then look up its own types at run time.
final class ActorCatalog: Sendable {
    final class Kind: Sendable {
        let name: String
        let type: any ReplicatedActor.Type
        /// Its place in ``ActorCatalog/kinds``, which may differ between releases.
        let position: Int
        let nameBytes: [UInt8]
        let handlers: [ActorHandler]
        fileprivate let fault: String?

        fileprivate init<Target: ReplicatedActor>(_: Target.Type, at position: Int) {
            let listed = Target.messages.map { $0 as any ActorMessage.Type }
            (name, type, self.position) = (Target.kind, Target.self, position)
            nameBytes = Array(name.utf8)
            handlers = listed.map { ActorHandler($0) }
            fault =
                nameFault(listed.map { $0.name }, in: "\(Target.self).messages")
                ?? nameFault(Target.queries.map { $0.name }, in: "\(Target.self).queries")
                ?? listed.compactMap { $0.replyFault }.first ?? Target.stateFault
        }

        func handler<Message: ActorMessage>(of message: Message) throws(RaftError) -> ActorHandler {
            guard let listed = handlers.first(where: { $0.type == Message.self }) else {
                throw RaftError(
                    .invalidConfiguration, "\(Message.self) is not listed in \(Message.Target.self).messages; add it")
            }
            // A subclass may have a name of its own.
            let own = Swift.type(of: message)
            return own == Message.self ? listed : try handler(named: own.name)
        }

        func handler(named name: String) throws(RaftError) -> ActorHandler {
            if let handler = handlers.first(where: { $0.name == name }) { return handler }
            throw RaftError(
                .corrupt, "\(type).messages has no message \(name.debugDescription); run a release that lists it")
        }
    }

    /// A reference that is set once. `AtomicLazyReference` is not specialized, and looks up types for each load.
    private struct Link: ~Copyable, Sendable {
        // Unsafe: a stored catalog is retained once, and never released.
        private let stored = Atomic<Unmanaged<ActorCatalog>?>(nil)

        func load() -> ActorCatalog? { stored.load(ordering: .acquiring)?.takeUnretainedValue() }

        func storeIfNil(_ catalog: ActorCatalog) -> ActorCatalog {
            let retained = Unmanaged.passRetained(catalog)
            let result = stored.compareExchange(expected: nil, desired: retained, ordering: .acquiringAndReleasing)
            guard let earlier = result.original else { return catalog }
            retained.release()
            return earlier.takeUnretainedValue()
        }
    }

    /// In the order of their names.
    let kinds: [Kind]
    /// What is wrong with the declarations.
    let fault: RaftError?
    private let service: any ActorService.Type
    private let named: [String: Kind]
    /// See ``ActorGroup/actorHooks``.
    let hooks = AtomicLazyReference<AnyKeptHooks>()

    // All catalogs form a list that only grows, so the threads that decode messages share no lock. Most programs have one.
    private static let first = Link()
    private let next = Link()

    static func of(_ service: any ActorService.Type) -> ActorCatalog {
        var catalog = first.load() ?? first.storeIfNil(ActorCatalog(service))
        while catalog.service != service {
            catalog = catalog.next.load() ?? catalog.next.storeIfNil(ActorCatalog(service))
        }
        return catalog
    }

    private init<Service: ActorService>(_: Service.Type) {
        let kinds = Service.actors.sorted { $0.kind < $1.kind }.enumerated().map { Kind($1, at: $0) }
        service = Service.self
        self.kinds = kinds
        named = Dictionary(kinds.map { ($0.name, $0) }) { first, _ in first }
        var text = nameFault(kinds.map(\.name), in: "\(Service.self).actors") ?? kinds.compactMap(\.fault).first
        for (name, count, most) in [("groupCount", Service.groupCount, 256), ("replicaCount", Service.replicaCount, 7)]
        where !(1...most).contains(count) {
            text = "\(Service.self).\(name) is \(count); it must be 1 to \(most)"
        }
        fault = text.map { RaftError(.invalidConfiguration, $0) }
    }

    func kind(named name: String) throws(RaftError) -> Kind {
        if let kind = named[name] { return kind }
        throw RaftError(
            .corrupt,
            "\(service).actors has no kind \(name.cut(toBytes: 100).debugDescription); run a release that lists it"
        )
    }

    func kind(of type: any ReplicatedActor.Type) throws(RaftError) -> Kind {
        if let fault { throw fault }
        if let kind = kinds.first(where: { $0.type == type }) { return kind }
        throw RaftError(.invalidConfiguration, "\(type) is not listed in \(service).actors; add it")
    }
}

private func nameFault(_ names: [String], in list: String) -> String? {
    var seen: Set<String> = []
    for name in names {
        guard (1...64).contains(name.utf8.count),
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") })
        else { return "\(list) has the name \(name.debugDescription); use 1 to 64 ASCII letters, digits, - and _" }
        guard seen.insert(name).inserted else { return "\(list) has the name \"\(name)\" twice; give each its own" }
    }
    return nil
}

extension ActorMessage {
    fileprivate static var replyFault: String? {
        Reply.self == Void.self || Reply.self is any Codable.Type
            ? nil : "\(Self.self) replies with \(Reply.self), which cannot be stored; make it Codable"
    }
}

extension ReplicatedActor {
    fileprivate static var stateFault: String? {
        TypeShape.isIndependentCopy(Self())
            ? nil
            : "\(Self.self) is or holds an object or an `any` value, which could change while a snapshot is written; use structs and enums"
    }
}
