/// What a node needs of an application that holds actors. Only ``ActorGroup`` can make one.
@_documentation(visibility: internal)
public struct ActorHooks<Machine: Application>: Sendable {
    /// Whether each route of messages ends in this state machine.
    let holdsAllGroups: @Sendable (Machine) -> Bool
    /// Returns the version of the service for which a message waits, or throws why this program cannot apply it.
    let requiredVersion: @Sendable (AddressedMessage) throws -> UInt32
    /// Applies a message that has come on a route.
    let receive:
        @Sendable (inout Machine, AddressedMessage, MessageRoute, inout ApplicationContext<Machine>) throws -> Void
    /// Copies what the answer to an inspection needs, and returns how to encode it.
    let inspect:
        @Sendable (ActorInspection, borrowing HostedApplication<Machine>, ApplicationNode<Machine>) throws ->
            @Sendable () throws -> [UInt8]
}

extension ActorGroup {
    @_documentation(visibility: internal)
    public static var actorHooks: ActorHooks<Self>? {
        ActorHooks(
            holdsAllGroups: { $0.index == nil },
            requiredVersion: { try requiredVersion(of: $0) },
            receive: { try $0.receive($1, on: $2, in: &$3) },
            inspect: { try prepare($0, from: $1, on: $2) })
    }
}
