/// The calls of a service of actors by their names. Looking one up runs none of the program's code.
final class JSONCallTable: Sendable {
    /// The names of the groups.
    let groups: [String]
    /// The body of `GET /actors`.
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

    func group(of request: ActorRequest) -> String { groups[service.groupIndex(of: request.call.kind, request.id)] }

    /// A name that both an open message and a query have means the message, unless `prefersQuery`.
    func call(named name: String, of kind: String, prefersQuery: Bool) throws(HTTPFailure) -> JSONCall {
        func unknown(_ reason: HTTPFailure.Reason, _ text: String) -> HTTPFailure {
            var failure = HTTPFailure(reason, text)
            failure.undecodable = ReleaseOutline.subject(ofMessage: name, to: kind)
            return failure
        }
        guard let all = calls[kind] else {
            throw unknown(.unknownKind, "there is no kind \(ActorNames.shown(name: kind)); see GET /actors")
        }
        let named = all.filter { $0.name == name }
        guard let last = named.last else {
            throw unknown(
                .unknownCall, "\(kind) has no message or query \(ActorNames.shown(name: name)); see GET /actors")
        }
        return prefersQuery || !named[0].isOpenToClients ? last : named[0]
    }
}
