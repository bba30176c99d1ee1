/// The calls of a service of actors by their names.
final class ActorCallTable: JSONCallTable {
    /// The names of the groups.
    let groups: [String]
    let listingPath = ["actors"]
    let listing: String
    private let service: any ActorService.Type
    /// By kind. Messages come first.
    private let calls: [String: [JSONCall]]

    init<Service: ActorService>(_ service: Service.Type, groups: [String]) {
        var calls: [String: [JSONCall]] = [:]
        var rows: [String] = []
        func list(_ names: [String]) -> String { "[" + names.map(JSONText.quoted).joined(separator: ",") + "]" }
        func add<Target: ReplicatedActor>(_: Target.Type) {
            var own: [JSONCall] = []
            for type in Target.messages { own.append(JSONCall(message: type, of: service)) }
            for type in Target.queries { own.append(JSONCall(query: type, of: service)) }
            calls[Target.kind] = own
            rows.append(
                #"{"kind":"\#(Target.kind)","messages":\#(list(Target.messageNames)),"queries":\#(list(Target.queryNames))}"#
            )
        }
        for type in service.actors { add(type) }
        self.service = service
        self.groups = groups
        self.calls = calls
        listing = #"{"kinds":[\#(rows.joined(separator: ","))]}"# + "\n"
    }

    var countedMethod: Method { ClientMethods.callGroup }

    func group(of request: JSONRequest) -> String? {
        request.call.labels.map { groups[service.groupIndex(of: $0.kind, request.id)] }
    }

    func request(_ head: HTTPHead, _ target: RequestTarget) throws(HTTPFailure) -> JSONRequest {
        let path = target.segments
        guard path.count == 4, path[0] == "actors" else {
            throw HTTPFailure(
                .unknownPath, "use GET /actors, GET /readyz or POST /actors/KIND/ID/NAME; write a / in an id as %2F")
        }
        let id = path[2]
        let request = try JSONRequest(head, target, id: id) { prefersQuery throws(HTTPFailure) in
            try call(named: path[3], of: path[1], prefersQuery: prefersQuery)
        }
        guard (1...255).contains(id.utf8.count) else {
            throw HTTPFailure(.invalidID, "the actor's id has \(id.utf8.count) bytes; it must have 1 to 255")
        }
        return request
    }

    /// A name that both an open message and a query have means the message, unless `prefersQuery`.
    private func call(named name: String, of kind: String, prefersQuery: Bool) throws(HTTPFailure) -> JSONCall {
        func unknown(_ reason: HTTPFailure.Reason, _ text: String) -> HTTPFailure {
            var failure = HTTPFailure(reason, text)
            failure.undecodable = ReleaseOutline.subject(ofMessage: name, to: kind)
            return failure
        }
        guard let all = calls[kind] else {
            throw unknown(.unknownKind, "there is no kind \(ActorNames.shown(name: kind)); see GET /actors")
        }
        let named = all.filter { $0.labels?.name == name }
        guard let last = named.last else {
            throw unknown(
                .unknownCall, "\(kind) has no message or query \(ActorNames.shown(name: name)); see GET /actors")
        }
        return prefersQuery || named[0].refusal("") != nil ? last : named[0]
    }
}
