internal import Raft
internal import Synchronization

/// What a node needs of an application that holds actors.
///
/// As in `MachineHooks`, no part has a default, and a program cannot create this value.
@_documentation(visibility: internal)
public struct ActorHooks<Machine: ReplicatedApplication>: Sendable {
    let kinds: @Sendable () -> [any ReplicatedActor.Type]
    let timer: @Sendable (Machine.Timer) -> ActorValue
    /// The birth of the timer's actor.
    let ownerOfTimer: @Sendable (Machine.Timer) -> UInt64
    let effect: @Sendable (Machine.Effect) -> ActorValue
    let recentChanges: @Sendable (Machine) -> RecentChanges
    let table: @Sendable (Machine, _ kind: String) throws -> ActorTable
    /// The size of the actors alone.
    let size: @Sendable (Machine) -> StateSize
    let demand: @Sendable (Machine, Machine.Command, _ caller: String?, ApplicationContext<Machine>) -> MessageDemand
    let groupCount: Int
    /// The actor that a client's message is for.
    let receiver: @Sendable (Machine.Command) -> ActorAddress
    /// What every replica decodes of a client's message, and of one between actors.
    let part: @Sendable (Machine.Command) -> MessagePart
    let parts: @Sendable (AddressedMessage) -> [MessagePart]
    /// Whether each route of messages ends in this state machine.
    let hasAllGroups: @Sendable (Machine) -> Bool
    /// Returns the version of the service for which a message waits, or throws why this program cannot apply it.
    let requiredVersion: @Sendable (AddressedMessage) throws -> UInt32
    /// Decodes and applies a client's message.
    let apply:
        @Sendable (inout Machine, ArraySlice<UInt8>, inout CommandCursor, inout ApplicationContext<Machine>) throws ->
            Machine.Output
    /// Applies a message from another actor. The route is for its reply.
    let receive:
        @Sendable (inout Machine, AddressedMessage, MessageRoute, inout ApplicationContext<Machine>) throws -> Void
    /// Copies what the answer to an inspection needs, and returns how to encode it.
    let inspect:
        @Sendable (ActorInspection, borrowing HostedApplication<Machine>, ApplicationEngine<Machine>) throws ->
            @Sendable () throws -> [UInt8]
}

/// A timer or an effect as the program has made it, with the actor that it belongs to.
struct ActorValue {
    let kind: String
    let id: String
    let value: any Encodable

    var address: ActorAddress { ActorAddress(kind: kind, id: id) }
}

/// Holds the hooks of a service in its catalog, which does not know their type.
class AnyKeptHooks: @unchecked Sendable {
    // @unchecked: its only subclass never changes.
}

extension ActorGroup {
    private final class KeptHooks: AnyKeptHooks, @unchecked Sendable {
        // @unchecked: as its superclass.
        let hooks = ActorGroup.makeHooks()
    }

    @_documentation(visibility: internal)
    public static var actorHooks: ActorHooks<Self>? {
        // Each timer and each effect asks for them, and each closure in them takes an allocation.
        let catalog = ActorCatalog.of(Service.self)
        let kept = catalog.hooks.load() ?? catalog.hooks.storeIfNil(KeptHooks())
        return (kept as! KeptHooks).hooks
    }

    private static func makeHooks() -> ActorHooks<Self> {
        ActorHooks(
            kinds: { Service.actors },
            timer: { ActorValue(kind: $0.kind, id: $0.id.text, value: $0.value) },
            ownerOfTimer: { $0.birth },
            effect: { ActorValue(kind: $0.kind, id: $0.id, value: $0.value) },
            recentChanges: { $0.recentChanges },
            table: { $0.table(of: try $0.catalog.kind(named: $1)) },
            size: { group in group.tables.reduce(into: StateSize()) { $1.addSize(to: &$0) } },
            demand: { $0.demand(of: $1, caller: $2, in: $3) },
            groupCount: Service.groupCount,
            receiver: { ActorAddress(kind: $0.kind.name, id: $0.id) },
            part: { part(of: $0) },
            parts: { parts(of: $0) },
            hasAllGroups: { $0.index == nil },
            requiredVersion: { try requiredVersion(of: $0) },
            apply: { try $0.apply(encoded: $1, at: &$2, in: &$3) },
            receive: { try $0.receive($1, answeringOn: $2, in: &$3) },
            inspect: { try prepare($0, from: $1, on: $2) })
    }
}
