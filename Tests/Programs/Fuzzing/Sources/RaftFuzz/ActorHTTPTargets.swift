internal import Foundation
internal import NIOCore
internal import NIOEmbedded

@testable internal import RaftActors
@testable internal import RaftNodes

/// What a host of actors reads from an HTTP client, up to the bytes that it would send to a group.
enum ActorHTTPTargets {
    static let all = [Target(name: "actor-http", seeds: seeds, run: run)]

    private enum Shop: ActorService {
        static let actors: [any ReplicatedActor.Type] = [Shelf.self]
        static func allows(_ call: ActorCall) -> Bool { true }
    }

    private struct Shelf: ReplicatedActor {
        static let kind = "shelf"
        static let messages: [any ActorMessage<Self>.Type] = [Put.self]
        static let queries: [any ActorQuery<Self>.Type] = [Look.self]
    }

    private struct Put: ActorMessage {
        static let name = "put"
        var counts: [String: [Int8]]?
        var price: Decimal?
        var date: Date?
        var time: Duration?
        func apply(to shelf: inout Shelf) {}
    }

    private struct Look: ActorQuery {
        static let name = "look"
        func answer(from shelf: Shelf) -> Int { 0 }
    }

    private struct Checker: JSONService.Server {
        let hasEnded = false
        func recordRefusal(of caller: Principal, _ reason: String) {}

        func take(_ call: HTTPCall) {
            do {
                let bytes = try call.encode(nil)
                let subject =
                    call.request.call.isQuery
                    ? TrapSubject(actorQuery: bytes, named: call.request.call.name)
                    : TrapSubject(bytes[...], of: ActorGroup<Shop>.Command.self)
                require(subject == call.subject, "a group would read another call: \(subject.text)")
                call.succeed("null")
            } catch {
                let failure = HTTPFailure(error)
                let object = try? JSONSerialization.jsonObject(with: Data(failure.json.utf8))
                require(object != nil, "an error is not JSON: \(failure.json)")
                call.fail(failure)
            }
        }
    }

    private static let table = ActorCallTable(Shop.self, groups: [])

    private static func seeds() -> [[UInt8]] {
        let rest = "HTTP/1.1\r\nContent-Type: application/json\r\n"
        let body = #"{"counts":{"a":[1]},"price":1.5,"date":"2020-01-02T03:04:05Z","time":"1s"}"#
        let requests = [
            "GET /actors HTTP/1.1\r\n\r\n",
            "GET /readyz?replicas HTTP/1.1\r\n\r\n",
            "POST /actors/shelf/a%2F%C3%A9/put \(rest)Idempotency-Key: 1\r\nContent-Length: \(body.count)\r\n\r\n\(body)",
            "POST /actors/shelf/a/look?query&timeout=5 \(rest)Accept: text/event-stream\r\n\r\n",
            "POST /actors/shelf/a/put \(rest)Expect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n",
        ]
        return requests.map { [3] + Array($0.utf8) } + [[255] + Array(requests.joined().utf8)]
    }

    /// The first byte is the size of the pieces in which the rest arrives.
    private static func run(_ input: [UInt8]) {
        guard let size = input.first.map({ Int($0) + 1 }) else { return }
        var limits = TransportLimits()
        limits.maximumMessageBytes = 200
        limits.idleTimeout = .seconds(20)
        let channel = EmbeddedChannel()
        do {
            let connection = AcceptedConnection(try Principal(cluster: "c", role: .client, name: "a"), limits: limits)
            channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
            try connection.serve(
                JSONService(server: Checker(), table: table, connection: connection, executor: nil), on: channel)
            for start in stride(from: 1, to: input.count, by: size) where channel.isActive {
                try channel.writeInbound(ByteBuffer(bytes: input[start...].prefix(size)))
                channel.embeddedEventLoop.run()
            }
        } catch {
            require(false, "the connection has not handled an error: \(error)")
        }
        channel.embeddedEventLoop.advanceTime(by: .seconds(32))
        require(!channel.isActive, "a silent connection stays open")
        _ = try? channel.finish(acceptAlreadyClosed: true)
    }
}
