import NIOCore
import NIOEmbedded
import Raft
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Large requests and answers of the JSON gateway")
struct GatewayTests {
    private let backend = MemoryBackend()
    private let loop = EmbeddedEventLoop()
    private let worker = EmbeddedEventLoop()
    private let answers = Locked<[GatewayAnswer]>([])
    private let padding = String(repeating: #","x":0"#, count: LargeWork.smallBytes / 4)

    @discardableResult
    private func post(_ path: String, _ body: String, as role: Role = .client) throws -> (any MessageStreamHandler)? {
        let services = EtcdServices(backend, maximumTransactionCount: 128, largeWork: LargeWork(on: worker))
        return Gateway(services: services, eventLoop: loop).begin(
            GatewayRequest(CallHeaders(method: "POST", path: path), body: Array(body.utf8)),
            on: AcceptedConnection(try Principal(cluster: "c", role: role, name: "a"))
        ) { [answers] answer in answers.withLock { $0.append(answer) } }
    }

    private var statuses: [Int] {
        answers.withLock { $0 }.compactMap {
            if case .page(let page) = $0.part(hasBegun: false) { page.status } else { nil }
        }
    }

    @Test("The role is checked before the body is parsed")
    func role() throws {
        try post("/v3/kv/put", "{", as: .clientRead)
        #expect(statuses == [403])
    }

    @Test("A large body is parsed on the thread for large work", arguments: [("}", 200), ("", 400)])
    func largeBody(end: String, status: Int) throws {
        try post("/v3/kv/range", #"{"key":"YQ==""# + padding + end)
        loop.run()
        #expect(statuses.isEmpty)
        worker.run()
        loop.run()
        #expect(statuses == [status])
    }

    @Test("The messages of one body are handled in parts")
    func manyMessages() throws {
        let handler = try post("/v3/watch", String(repeating: #"{"create_request":{}}"#, count: 600))
        #expect((1..<600).contains(backend.watches.count))
        for _ in 0..<10 { loop.advanceTime(by: .seconds(1)) }
        #expect(backend.watches.count == 600)
        handler?.ended()
    }

    @Test("A large line is printed on the thread for large work, and later ones do not overtake it")
    func largeLine() throws {
        let handler = try post("/v3/watch", #"{"create_request":{"key":"YQ==","range_end":"Yw=="}}"#)
        let caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "b"), timeout: nil)
        for (key, count) in [(UInt8(97), 2 * LargeWork.smallBytes), (98, 1)] {
            backend.put(EtcdPutRequest(key: [key], value: [UInt8](repeating: 1, count: count)), for: caller) { _ in }
        }
        #expect(answers.withLock { $0.count } == 1)
        worker.run()
        let sizes = answers.withLock { $0 }.compactMap { if case .line(let line) = $0 { line.count } else { nil } }
        #expect(sizes.map { $0 > LargeWork.smallBytes } == [true, false])
        handler?.ended()
    }

    @Test("Printing many values enlarges the text only a few times")
    func growth() {
        var text: [UInt8] = []
        var capacities: Set<Int> = []
        for _ in 0..<10_000 {
            Base64.encode([UInt8](repeating: 1, count: 30)[...], into: &text)
            capacities.insert(text.capacity)
        }
        #expect(capacities.count < 20)
    }
}
