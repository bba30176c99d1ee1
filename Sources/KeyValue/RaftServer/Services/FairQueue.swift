internal import DequeModule
internal import RaftTransport

/// A queue in which identities take turns, and within each identity its connections.
struct FairQueue<Element> {
    /// Identifies a connection; nil for calls that the node makes for a client.
    typealias Connection = ObjectIdentifier?

    private struct Identity {
        var turns: Deque<Connection> = []
        var elements: [Connection: Deque<Element>] = [:]

        mutating func append(_ element: Element, of connection: Connection) {
            if elements[connection] == nil { turns.append(connection) }
            elements[connection, default: []].append(element)
        }

        mutating func popFirst() -> Element? {
            guard let connection = turns.popFirst() else { return nil }
            let element = elements[connection]?.popFirst()
            if elements[connection]?.isEmpty == false { turns.append(connection) } else { elements[connection] = nil }
            return element
        }
    }

    private var turns: Deque<Principal> = []
    private var identities: [Principal: Identity] = [:]

    var isEmpty: Bool { turns.isEmpty }

    mutating func append(_ element: Element, of principal: Principal, _ connection: Connection) {
        if identities[principal] == nil { turns.append(principal) }
        identities[principal, default: Identity()].append(element, of: connection)
    }

    mutating func popFirst() -> Element? {
        guard let principal = turns.popFirst() else { return nil }
        let element = identities[principal]?.popFirst()
        if identities[principal]?.turns.isEmpty == false {
            turns.append(principal)
        } else {
            identities[principal] = nil
        }
        return element
    }
}
