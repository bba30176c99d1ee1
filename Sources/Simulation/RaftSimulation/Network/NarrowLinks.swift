internal import Raft

/// Directions that lose only large messages, as behind a wrong MTU.
///
/// TCP repeats the lost packet for ever, so nothing that follows it on the connection arrives. The transport closes the
/// silent connection, and the next one carries small messages again.
package struct NarrowLinks {
    /// All links from one process to another share a connection. Snapshots have one of their own.
    struct Connection: Equatable {
        let from: ProcessLifetime
        let to: ProcessLifetime
        let isForSnapshots: Bool

        static func == (a: Connection, b: Connection) -> Bool {
            a.from === b.from && a.to === b.to && a.isForSnapshots == b.isForSnapshots
        }
    }

    enum Fate {
        case passes
        /// The message is too large, and its connection is stalled from now on.
        case stalls
        case waitsBehindStall
    }

    /// How long a stalled connection stays open, in nanoseconds: the default `keepaliveTimeout` of the TLS transport.
    static let stallTimeout: Int64 = 6_000_000_000

    /// The most data in a message that passes, for each direction that has a limit.
    package var maximumBytes: [NodePair: Int] = [:]
    private var stalled: [Connection] = []

    mutating func send(_ bytes: Int, on connection: Connection) -> Fate {
        if stalled.contains(connection) { return .waitsBehindStall }
        let pair = NodePair(from: connection.from.node, to: connection.to.node)
        guard let limit = maximumBytes[pair], bytes > limit else { return .passes }
        stalled.append(connection)
        return .stalls
    }

    mutating func replace(_ connection: Connection) { stalled.removeAll { $0 == connection } }

    /// Whether the connection that carries heartbeats and entries in this direction is stalled.
    func isStalled(_ pair: NodePair) -> Bool {
        stalled.contains { $0.from.node == pair.from && $0.to.node == pair.to && !$0.isForSnapshots }
    }

    /// Whether messages of every size pass in this direction.
    func carries(_ pair: NodePair) -> Bool { maximumBytes[pair] == nil && !isStalled(pair) }
}
