internal import Raft

/// A copy of a group's actors, for comparing replicas.
struct ActorStates: CodedActors {
    let catalog: ActorCatalog
    let tables: [ActorTable]

    var messageTypes: [Any.Type] { catalog.kinds.flatMap(\.handlers).map { $0.type } }

    /// Leaves out the kinds without actors, because an earlier release may lack them.
    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: KindKey.self)
        for (kind, table) in zip(catalog.kinds, tables) where table.count > 0 {
            try container.encode(table, forKey: KindKey(kind.name))
        }
    }

    func forEachActor(_ visit: (_ name: String, _ state: any Encodable) -> Void) throws {
        func visitAll<Target: ReplicatedActor>(_: Target.Type, in table: ActorTable) throws {
            try table.forEachActor { (id, _, state: Target) in visit(Target.name(of: id), state) }
        }
        for table in tables { try visitAll(table.target, in: table) }
    }
}
