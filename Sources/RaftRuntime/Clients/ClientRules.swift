public import Raft
public import RaftApplication
internal import RaftCodable
internal import RaftHosting
public import RaftTransport

/// Says which commands and queries a node accepts from a ``ClusterClient``, and from whom. What is not allowed is refused.
///
/// Commands also need a certificate of role `client`, and queries `client` or `client-read`. The node that gets a call
/// decides, on any thread, so give all members the same rules.
public struct ClientRules<Machine: StateMachine>: Sendable {
    private(set) var commands: (@Sendable (ServerCall, MachineService<Machine>) throws -> Void)?
    private(set) var queries: [String: @Sendable (ServerCall, AskRequest, MachineService<Machine>) throws -> Void] = [:]
    private var types: [String: ObjectIdentifier] = [:]
    /// A name that two types of query have.
    private(set) var ambiguousName: String?

    /// Allows nothing.
    public init() {}

    var isEmpty: Bool { commands == nil && queries.isEmpty }

    /// Accepts the commands for which `isAllowed` returns true, given the identity in the caller's certificate.
    public mutating func allowCommands(
        if isAllowed: @escaping @Sendable (Machine.Command, Principal) -> Bool = { _, _ in true }
    ) where Machine.Output: ReplicatedOutput {
        commands = { call, service in try service.propose(call, isAllowed) }
    }

    /// Answers the queries of a type for which `isAllowed` returns true, given the identity in the caller's certificate.
    public mutating func allow<Asked: Query>(
        _ type: Asked.Type, if isAllowed: @escaping @Sendable (Asked, Principal) -> Bool = { _, _ in true }
    ) where Asked.Machine == Machine {
        let other = types.updateValue(ObjectIdentifier(type), forKey: type.queryName)
        if let other, other != ObjectIdentifier(type) { ambiguousName = type.queryName }
        queries[type.queryName] = { call, request, service in
            try service.answer(call, request, isAllowed)
        }
    }
}
