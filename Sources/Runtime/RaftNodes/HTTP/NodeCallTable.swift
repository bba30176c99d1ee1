internal import RaftProtocol
internal import RaftTransport

/// The calls that the rules of a single node allow, by their paths.
final class NodeCallTable<Machine: StateMachine>: JSONCallTable {
    let listingPath = [""]
    let listing: String
    /// Nil if the command or its output has no JSON.
    private let command: JSONCall?
    private let queries: [String: JSONCall]
    private let events = JSONCall.events

    init(_ rules: ClientRules<Machine>) {
        command = JSONCall.command(of: Machine.self, isAllowed: rules.acceptsCommands)
        queries = rules.queries.mapValues { JSONCall.query($0.type) }
        let names = queries.keys.sorted().map(JSONText.quoted).joined(separator: ",")
        listing = #"{"commands":\#(rules.acceptsCommands && command != nil),"queries":[\#(names)]}"# + "\n"
    }

    var countedMethod: Method { ClientMethods.ask }

    func group(of request: JSONRequest) -> String? { nil }

    func request(_ head: HTTPHead, _ target: RequestTarget) throws(HTTPFailure) -> JSONRequest {
        guard !(Machine.self is WitnessMachine.Type) else {
            throw HTTPFailure(.unavailable, "this node is a witness and holds no data; call another one")
        }
        if target.segments == ["events"] { return try JSONRequest(following: events, head, target) }
        let call = try call(at: target.segments)
        return try JSONRequest(head, target) { _ in call }
    }

    private func call(at path: [String]) throws(HTTPFailure) -> JSONCall {
        switch (path.first, path.count) {
        case ("commands", 1):
            if let command { return command }
            throw HTTPFailure(
                .unknownCall,
                "the command \(Machine.Command.self) or its output \(Machine.Output.self) has no JSON; make both Codable"
            )
        case ("queries", 2):
            if let query = queries[path[1]] { return query }
            throw HTTPFailure(
                .unknownCall,
                "this node answers no query \"\(path[1].cut(toBytes: 100))\"; see GET /, or add it with `options.clients.allow`"
            )
        default:
            throw HTTPFailure(.unknownPath, "use GET /, GET /readyz, GET /events, POST /commands or POST /queries/NAME")
        }
    }
}
