/// Numbers the messages and queries that a service declares. Metrics and spans take their names only from here, so that a
/// client cannot add any.
package struct ActorCallList: Sendable {
    package struct Call: Sendable {
        package let kind: String
        package let name: String
        package let isQuery: Bool
    }

    private static let unknownMessage = 0
    private static let unknownQuery = 1

    /// The first two stand for all that the service does not declare.
    package private(set) var calls = [false, true].map { Call(kind: "(unknown)", name: "(unknown)", isQuery: $0) }
    private let catalog: ActorCatalog
    private var messages: [ObjectIdentifier: Int] = [:]
    private var queries: [String: Int] = [:]

    package init<Service: ActorService>(of _: Service.Type) {
        func queryNames<Target: ReplicatedActor>(of _: Target.Type) -> [String] { Target.queries.map { $0.name } }
        catalog = .of(Service.self)
        for kind in catalog.kinds {
            for handler in kind.handlers {
                messages[ObjectIdentifier(handler)] = calls.count
                calls.append(Call(kind: kind.name, name: handler.name, isQuery: false))
            }
            for name in queryNames(of: kind.type) {
                queries["\(kind.name)/\(name)"] = calls.count
                calls.append(Call(kind: kind.name, name: name, isQuery: true))
            }
        }
    }

    /// Runs none of the program's code, so it also names a message that is held or cannot be decoded.
    package func position(ofCommand bytes: ArraySlice<UInt8>) -> Int {
        catalog.handler(ofCommand: bytes).flatMap { messages[ObjectIdentifier($0)] } ?? Self.unknownMessage
    }

    package func position(ofQuery name: String) -> Int { queries[name] ?? Self.unknownQuery }
}
