import NIOPosix
import Raft
import RaftTransport

/// One call on a connection of its own, without a client's retries.
struct Probe {
    /// Why there is no connection.
    var unsent: RPCStatus?
    /// Why the member has failed the call.
    var failure: RPCStatus?

    static let timeout = Duration.seconds(30)

    /// - Parameter earlier: a call to make first.
    static func call(
        _ method: Method, _ request: [UInt8] = [], after earlier: (method: Method, request: [UInt8])? = nil,
        as tls: TLSContext, at address: String
    ) async -> Probe {
        await connect(method.purpose, as: tls, at: address) { connection throws(RPCStatus) in
            if let earlier { _ = try await connection.call(earlier.method, earlier.request, timeout: timeout) }
            _ = try await connection.call(method, request, timeout: timeout)
        }
    }

    /// Sends a message that no method accepts, so that the member ends the stream.
    static func stream(_ method: Method, as tls: TLSContext, at address: String) async -> Probe {
        await connect(method.purpose, as: tls, at: address) { connection throws(RPCStatus) in
            let status = await withCheckedContinuation { _ = connection.open(method, EndWaiter($0)).send([0xFF]) }
            if let status { throw status }
        }
    }

    private static func connect(
        _ purpose: Purpose, as tls: TLSContext, at address: String,
        _ body: (RPCConnection) async throws(RPCStatus) -> Void
    ) async -> Probe {
        let connection: RPCConnection
        do {
            connection = try await .connect(
                to: address, tls: tls, purpose: purpose, on: MultiThreadedEventLoopGroup.singleton, timeout: timeout)
        } catch {
            return Probe(unsent: error)
        }
        var probe = Probe()
        do { try await body(connection) } catch { probe.failure = error }
        await connection.close()
        return probe
    }
}

private final class EndWaiter: RPCStreamHandler {
    private let continuation: CheckedContinuation<RPCStatus?, Never>

    init(_ continuation: CheckedContinuation<RPCStatus?, Never>) { self.continuation = continuation }

    func streamReceived(_ message: [UInt8], on stream: RPCStream) {}
    func streamFinished(_ stream: RPCStream) {}
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) { continuation.resume(returning: status) }
}
