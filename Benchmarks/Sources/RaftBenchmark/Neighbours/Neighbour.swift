internal import Benchmarking
internal import RaftClient

/// A client that goes to the limits of a node. Its calls of etcd's protocol block the thread.
struct Neighbour: Sendable {
    /// Calls that have failed, or were not answered.
    struct LostCalls: Error {
        let count: Int
        let example: String
    }

    let port: UInt16
    let certificate: String
    let key: String
    /// A client of our own protocol with the same identity.
    let own: KeyValueClient

    /// The default limit for calls on one connection.
    static let callsPerConnection = 1024

    func connect() throws -> BareHTTP2Client { try BareHTTP2Client(port: port, certificate: certificate, key: key) }

    /// Makes calls on one connection, as many at a time as the node allows.
    ///
    /// - Parameter method: The path after `/etcdserverpb.`.
    func call(_ method: String, count: Int = 1, _ request: (Int) -> [UInt8]) throws {
        let connection = try connect()
        for first in stride(from: 0, to: count, by: Self.callsPerConnection) {
            let numbers = first..<min(first + Self.callsPerConnection, count)
            try finish(try numbers.map { try connection.begin("/etcdserverpb.\(method)", request($0)) }, on: connection)
        }
    }

    /// Makes the same call several times at once.
    func call(_ method: String, _ request: EtcdRequest, count: Int = 1) throws {
        let body = request.framed
        try call(method, count: count) { _ in body }
    }

    /// Waits until calls have ended with the given status.
    func finish(_ calls: [BareHTTP2Client.Call], on connection: BareHTTP2Client, status: Int = 0) throws {
        for call in calls { guard connection.run(until: { call.status != nil }) else { break } }
        let lost = calls.filter { $0.status != status }
        guard let first = lost.first else { return }
        throw LostCalls(count: lost.count, example: first.status.map { "status \($0)" } ?? "no answer")
    }

    /// Waits until a stream has had this many messages.
    func expect(_ count: Int, from call: BareHTTP2Client.Call, on connection: BareHTTP2Client) throws {
        connection.run { call.messageCount >= count || call.status != nil }
        guard call.messageCount < count else { return }
        throw LostCalls(count: 1, example: "\(call.messageCount) of \(count) messages of a stream")
    }

    /// Fills a folder with keys.
    func fill(_ folder: String, count: Int, valueBytes: Int, lease: Int = 0) throws {
        let value = [UInt8](repeating: 7, count: valueBytes)
        let step = max(1, min(128, (1 << 20) / valueBytes))
        let connection = try connect()
        // One at a time, because this is not the part that goes to a limit.
        for first in stride(from: 0, to: count, by: step) {
            let puts = (first..<min(first + step, count)).map {
                EtcdRequest.put("\(folder)/\($0)", value, lease: lease)
            }
            let call = try connection.begin("/etcdserverpb.KV/Txn", EtcdRequest.transaction(putting: puts).framed)
            try finish([call], on: connection)
        }
    }

    /// Makes calls of our own protocol, all at once.
    func callOwn(count: Int, _ call: @escaping @Sendable (KeyValueClient, Int) async throws -> Void) async throws {
        let errors = await withTaskGroup(of: String?.self) { group in
            for number in 0..<count {
                group.addTask { [own] in
                    do { try await call(own, number) } catch { return "\(error)" }
                    return nil
                }
            }
            return await group.reduce(into: [String]()) { if let error = $1 { $0.append(error) } }
        }
        if let first = errors.first { throw LostCalls(count: errors.count, example: first) }
    }
}
