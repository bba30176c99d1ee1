internal import Raft
package import RaftTransport

extension ClientMethods {
    /// The most calls in a batch.
    package static let maximumBatchCount = 256
    /// How long a node waits before it answers ``awaitChange`` without a change. The client then asks again, so it leaves a
    /// node that is cut off from the others.
    package static let longestPoll = Duration.seconds(5)

    /// The methods whose commands a node may forward to the leader: exactly those that change the state.
    package static let forwarded = [
        put, delete, compareAndSwap, txn, compact, grantLease, revokeLease, registerSession, keepSession, closeSession,
    ]

    private static let forwardedBits = (forwarded + [propose, proposeWithKey]).reduce(UInt64(0)) {
        $0 | 1 << UInt64($1.id)
    }

    /// Whether a node can forward a call of this method.
    package static func canForward(_ method: Method) -> Bool {
        method.purpose == .client && method.id < 64 && forwardedBits >> UInt64(method.id) & 1 == 1
    }

    /// Returns the request of such a method with the field that asks for it. The field has the same number, and is the last
    /// one, in all of them.
    package static func forwarding(_ request: [UInt8]) -> [UInt8] {
        var writer = WireWriter(request)
        writer.put(11, true)
        return writer.bytes
    }

    /// Whether the calls of this method carry commands of a program's own state machine.
    package static func proposesCommands(_ method: Method) -> Bool {
        switch method.id {
        case propose.id, proposeWithKey.id, proposeBatch.id, proposeBatchWithKeys.id: method.purpose == .client
        default: false
        }
    }

    /// Whether every member with data serves a read of this method from its own state.
    package static func readsAtAnyMember(_ method: Method) -> Bool {
        switch method.id {
        case get.id, range.id, query.id, txn.id, ask.id, awaitChange.id: method.purpose == .client
        default: false
        }
    }

    /// The memory that decoding a message may use: enough for the largest frame and its unpacked fields.
    package static let unpackBudget = 24 << 20
}
