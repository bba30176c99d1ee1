package import Raft
package import RaftTransport

/// A connection that changes the calls of another one. It must implement the call with `endsInDoubt`.
package protocol ChannelWrapper: Channel {
    var base: any Channel { get }
}

extension ChannelWrapper {
    package var isOpen: Bool { base.isOpen }
    package var failure: RPCStatus? { base.failure }
    package var isInDoubt: Bool { base.isInDoubt }
    package var roundTrip: Duration? { base.roundTrip }
    package var node: NodeID? { base.node }
    package func translated(_ status: RPCStatus) -> RPCStatus { base.translated(status) }
    package func run(within time: Duration, _ work: @escaping @Sendable () -> Void) { base.run(within: time, work) }

    package func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        base.openStream(method, listener)
    }

    package func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        try await call(method, request, timeout: timeout, endsInDoubt: false)
    }
}
