public import Raft

/// Says which commands, queries and readers of events a node accepts from a `ClusterClient`, and from whom. What is not allowed is refused.
///
/// Commands also need a certificate of role `client`, and the others `client` or `client-read`. The node that gets a call
/// decides, on any thread, so give all members the same rules.
public struct ClientRules<Machine: StateMachine>: Sendable {
    private var allowsCommand: (@Sendable (_ group: String, Machine.Command, Principal) -> Bool)?
    /// Returns a reader's filter, or nil if it sees all. Nil if nobody may follow events.
    private var makeEventFilter: (@Sendable (_ group: String, Principal) -> EventRequest.Filter?)?
    /// By their names.
    package private(set) var queries: [String: AllowedQuery<Machine>] = [:]
    private var types: [String: ObjectIdentifier] = [:]
    /// A name that two types of query have.
    private var ambiguousName: String?
    /// Returns why a command must not enter the log, whoever sends it.
    package var check: (@Sendable (_ group: String, Machine.Command) -> String?)?
    /// Returns why a host refuses every call for a group of this name.
    package var refusalOfGroup: (@Sendable (_ name: String) -> String?)?
    /// For rules that the library has made, where the program lists its queries elsewhere.
    package var remedyForUnknownQuery: String?
    /// Nil unless the state machine holds actors.
    package var actorCalls: (any CallList)?

    /// Allows nothing.
    public init() {}

    package var isEmpty: Bool { allowsCommand == nil && queries.isEmpty && makeEventFilter == nil }

    package var acceptsCommands: Bool { allowsCommand != nil }

    package func validate() throws(RaftError) {
        if acceptsCommands, OutputCodec<Machine.Output>.found == nil { throw OutputCodec<Machine.Output>.missing }
        guard let name = ambiguousName else { return }
        throw RaftError(.invalidConfiguration, "two queries have the name \(name); give one another `queryName`")
    }

    /// Accepts the commands for which `isAllowed` returns true, given the identity in the caller's certificate.
    public mutating func allowCommands(
        if isAllowed: @escaping @Sendable (Machine.Command, Principal) -> Bool = { _, _ in true }
    ) {
        allowCommands(inGroupIf: { isAllowed($1, $2) })
    }

    /// Like ``allowCommands(if:)``, for a host whose groups have different rules. On a single node the name is empty.
    public mutating func allowCommands(
        inGroupIf isAllowed: @escaping @Sendable (_ group: String, Machine.Command, Principal) -> Bool
    ) {
        allowsCommand = isAllowed
    }

    /// Answers the queries of a type for which `isAllowed` returns true, given the identity in the caller's certificate.
    public mutating func allow<Asked: Query>(
        _ type: Asked.Type, if isAllowed: @escaping @Sendable (Asked, Principal) -> Bool = { _, _ in true }
    ) where Asked.Machine == Machine {
        allow(type, inGroupIf: { isAllowed($1, $2) })
    }

    /// Like ``allow(_:if:)``, for a host whose groups have different rules. On a single node the name is empty.
    public mutating func allow<Asked: Query>(
        _ type: Asked.Type, inGroupIf isAllowed: @escaping @Sendable (_ group: String, Asked, Principal) -> Bool
    ) where Asked.Machine == Machine {
        allow(type, subject: { TrapSubject(query: $0, named: Asked.queryName) }, inGroupIf: isAllowed)
    }

    /// - Parameter subject: names an encoded query, for the case that it traps.
    package mutating func allow<Asked: Query>(
        _ type: Asked.Type, subject: @escaping @Sendable ([UInt8]) -> TrapSubject,
        inGroupIf isAllowed: @escaping @Sendable (_ group: String, Asked, Principal) -> Bool
    ) where Asked.Machine == Machine {
        let other = types.updateValue(ObjectIdentifier(type), forKey: type.queryName)
        if let other, other != ObjectIdentifier(type) { ambiguousName = type.queryName }
        queries[type.queryName] = AllowedQuery(subject: subject, isAllowed)
    }

    /// Lets clients follow events. Each sees those for which `isAllowed` returns true, or all without a closure. A client
    /// can tell from its position how many events there are.
    public mutating func allowEvents(if isAllowed: (@Sendable (Machine.EmittedEvent, Principal) -> Bool)? = nil)
    where Machine: ReplicatedApplication {
        if let isAllowed { allowEvents(inGroupIf: { isAllowed($1, $2) }) } else { makeEventFilter = { _, _ in nil } }
    }

    /// Like ``allowEvents(if:)``, for a host whose groups have different rules. On a single node the name is empty.
    public mutating func allowEvents(
        inGroupIf isAllowed: @escaping @Sendable (_ group: String, Machine.EmittedEvent, Principal) -> Bool
    ) where Machine: ReplicatedApplication {
        makeEventFilter = { group, caller in
            { event in (event as? Machine.EmittedEvent).map { isAllowed(group, $0, caller) } ?? false }
        }
    }

    // MARK: Decisions

    /// Nil if the caller sees all events, as the program on a host does, whose `caller` is nil.
    package func eventFilter(for caller: Principal?, in group: String) throws(ClientRefusal) -> EventRequest.Filter? {
        guard let caller else { return nil }
        guard caller.role == .client || caller.role == .clientRead, let makeEventFilter else {
            throw .denied(action: "follow events; the program must allow them with `clients.allowEvents`")
        }
        return makeEventFilter(group, caller)
    }

    /// - Parameters:
    ///   - caller: nil for the program on a host, which may send every command.
    ///   - group: empty on a single node.
    package func admit(_ command: Machine.Command, from caller: Principal?, in group: String) throws(ClientRefusal) {
        if let reason = check?(group, command) { throw .invalid(reason) }
        guard let caller else { return }
        guard caller.role == .client, allowsCommand?(group, command, caller) == true else {
            throw .denied(action: "send this command")
        }
    }

    package func query(named name: String, in group: String) throws(ClientRefusal) -> AllowedQuery<Machine> {
        if let query = queries[name] { return query }
        let remedy = remedyForUnknownQuery ?? "add it with `\(group.isEmpty ? "options." : "")clients.allow`"
        throw .unknown("this node answers no query \"\(name.cut(toBytes: 100))\"; \(remedy)")
    }
}
