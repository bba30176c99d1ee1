public import Raft

/// The ``ReplicatedApplication`` that holds the actors of one Raft group. Hosts make their own. Give one to a `TestCluster` or a
/// single node, and it holds all actors.
///
/// To run actors on nodes, pass `machine: ActorGroup<Shop>()` to `withRaftNode`, and call
/// `options.clients.allowActors()`. In `configure`, set `applicationVersion` to the service's `version`. Then call the
/// actors with `ClusterClient.actor` or `node.send(_:to:)`.
public struct ActorGroup<Service: ActorService>: ReplicatedApplication, Sendable {
    /// Which of the service's groups this is; nil if it holds all actors.
    let index: Int?
    let catalog = ActorCatalog.of(Service.self)
    var tables: [ActorTable]
    let recentChanges = RecentChanges()
    /// The version of the last migration of any kind; 0 before the first.
    private var migratedVersion: UInt32 = 0

    /// Creates a group without actors.
    public init() { self.init(index: nil) }

    package init(index: Int?, observer: (any ActorObserver)? = nil) {
        self.index = index
        tables = catalog.kinds.map { [recentChanges] in
            ActorTable(of: $0.type, recentChanges: recentChanges, observer: observer)
        }
    }

    /// The number of actors of all kinds.
    public var actorCount: Int { tables.reduce(0) { $0 + $1.count } }

    /// The state of an actor; nil if it does not exist.
    ///
    /// Also nil if `init(from:)` throws for bytes that it has read before. A query throws then, and the group's snapshots fail
    /// with the reason.
    public subscript<Target: ReplicatedActor>(type: Target.Type, id: String) -> Target? {
        guard let kind = try? catalog.kind(of: type) else { return nil }
        return try? tables[kind.position].state(of: ActorID(id))
    }

    func table(of kind: ActorCatalog.Kind) -> ActorTable { tables[kind.position] }

    /// The state of an actor, or the one with which it would begin.
    func state<Target: ReplicatedActor>(of type: Target.Type, _ id: String) throws -> Target {
        try tables[catalog.kind(of: type).position].state(of: ActorID(id)) ?? Target(migratedTo: migratedVersion)
    }

    public func open(logEnd: LogID) throws { try Service.validate() }

    public mutating func apply(_ command: Command, in context: inout ApplicationContext<Self>) throws -> Output {
        if !context.keys.isEmpty { context.keys.forget(through: context.now) }
        if let key = command.key { return try apply(command, once: key, in: &context) }
        return Output(
            try tables[command.kind.position].apply(
                command.message, by: command.handler, to: ActorID(command.id), in: &context))
    }

    /// Applies an entry's message without making a ``Command`` of it.
    @inline(__always)
    mutating func apply(
        encoded bytes: ArraySlice<UInt8>, at cursor: inout CommandCursor, in context: inout ApplicationContext<Self>
    ) throws -> Output {
        let head = try MessageHead(of: bytes)
        // A key is stored with a digest of the decoded message.
        guard let body = head.bodyWithoutKey else { return try decodeAndApply(bytes, at: &cursor, in: &context) }
        let kind = try head.kind(in: catalog)
        let handler = try head.handler(in: kind)
        let id = ActorID(try head.id())
        if !context.keys.isEmpty { context.keys.forget(through: context.now) }
        return Output(try tables[kind.position].apply(encoded: body, at: &cursor, by: handler, to: id, in: &context))
    }

    public mutating func fire(_ timer: Timer, in context: inout ApplicationContext<Self>) throws {
        try tables[catalog.kind(named: timer.kind).position].fire(timer, in: &context)
    }

    public static func limits(of effect: Effect) -> EffectLimits { effect.limits }

    public mutating func gaveUp(
        on effect: Effect, id: EffectID, reason: String, in context: inout ApplicationContext<Self>
    ) throws {
        try tables[catalog.kind(named: effect.kind).position].gaveUp(on: effect, id: id, reason: reason, in: &context)
    }

    public static var migrations: [StateMigration<Self>] {
        Set(ActorCatalog.of(Service.self).kinds.flatMap { $0.type.migrationVersions }).map { version in
            StateMigration(to: version) { $0.migrate(to: version) }
        }
    }

    private mutating func migrate(to version: UInt32) {
        for position in tables.indices { tables[position].migrate(to: version) }
        migratedVersion = version
        recentChanges.noteChangeOfAll()
    }

    // MARK: Snapshots

    public static var makesSnapshots: Bool { true }

    /// Begins the state in a snapshot. Pages have up to 256 actors, and are in the order of kinds and ids.
    ///
    ///     state  "RAFTACT1" · u32 index of the group · u32 number of groups · pages
    ///     page   u32 length and text of the kind · u64 length and CBOR of a `SavedPage`
    ///
    /// After a migration, the first page has the kind `(migrated)`, and holds only the u32 version of that migration.
    private static var header: [UInt8] { ActorPages.header }

    /// The group's index and the number of groups.
    private var place: [UInt32] { index.map { [UInt32($0), UInt32(Service.groupCount)] } ?? [0, 1] }

    /// Kinds without actors are left out, so a release that lacks them can restore it.
    public func snapshot() -> StateSnapshot {
        StateSnapshot { [self] sink in
            var front = Self.header
            for number in place { front.put(number) }
            if migratedVersion > 0 {
                front.put(counted: Array(ActorPages.migratedName.utf8))
                front.put(UInt64(MemoryLayout<UInt32>.size))
                front.put(migratedVersion)
            }
            try sink(front[...])
            for (kind, table) in zip(catalog.kinds, tables) {
                try table.writePages { page in
                    var bytes: [UInt8] = []
                    bytes.put(counted: Array(kind.name.utf8))
                    bytes.put(UInt64(page.count))
                    try sink(bytes[...])
                    try sink(page[...])
                }
            }
        }
    }

    public mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        var pages = try ActorPages(contents.all()[...])
        let found = pages.place
        // Without an index it is also used to try any group's data.
        guard found == place || index == nil else {
            throw RaftError(
                .corrupt,
                "the snapshot is of group \(found[0]) of \(found[1]), and this is group \(place[0]) of \(place[1]); restore each group under its own name"
            )
        }
        self = Self(index: index, observer: tables.first?.observer)
        while let (name, bytes) = try pages.next() {
            var page = ByteReader(bytes, of: "page of actors")
            if name == ActorPages.migratedName {
                // It comes first, so there is no actor to change yet.
                migrate(to: try page.take(UInt32.self))
            } else {
                try tables[catalog.kind(named: name).position].add(
                    page: Array(page.rest), isOfThisProgram: contents.isOfThisProgram)
            }
        }
    }
}

extension ActorGroup: Encodable {
    /// Writes the states by kind and id, for comparing replicas and releases. Snapshots have another form.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: KindKey.self)
        for (kind, table) in zip(catalog.kinds, tables) { try container.encode(table, forKey: KindKey(kind.name)) }
    }
}

extension ActorGroup {
    @_documentation(visibility: internal)
    public static var machineHooks: MachineHooks<Self>? {
        MachineHooks(
            codedState: { $0.codedState }, programState: { $0 }, forEachAddedField: { _, _ in }, shownCommand: { $0 },
            programOutput: { $0.programValue },
            migrationVersions: { [] }, rehearseMigrations: { _, _, _ in nil }, takeSentMessages: nil)
    }

    /// The tables look like objects and hide their types, but are values. So this begins with the description of a plain value.
    private var codedState: CodedState? {
        guard var state = CodedState.of(PlainValue()) else { return nil }
        state.value = self
        state.actors = ActorStates(catalog: catalog, tables: tables)
        for type in catalog.kinds.flatMap({ $0.type.storedTypes }) { state.include(type) }
        return state
    }
}

private struct PlainValue: StateMachine, Codable {
    func apply(_ command: OpaqueCommand, at id: LogID) {}
}

extension ReplicatedActor {
    init(migratedTo version: UInt32) {
        self.init()
        if version > 0 { Self.migrations.run(on: &self, after: 0, through: version) }
    }

    static var migrationVersions: [UInt32] { migrations.map(\.version) }

    fileprivate static var storedTypes: [Any.Type] { [Self.self, Timer.self, Effect.self] }
}
