import NIOCore
import Raft
import Testing

@testable import RaftTransport

/// Connects two sessions directly, so that a test can change the bytes between them.
@Suite("TLS sessions without a socket", .serialized)
struct TLSSessionTests {
    let lab: AttackLab
    init() throws { lab = try AttackLab() }

    private struct Chance: RandomNumberGenerator {
        var state: UInt64
        mutating func next() -> UInt64 {
            state &+= 0x9E37_79B9_7F4A_7C15
            var mixed = state
            mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
            mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
            return mixed ^ (mixed >> 31)
        }
    }

    private enum End {
        case open, done, failed
    }

    private func server() throws -> TLSSession {
        let policy = TLSPolicy(
            serves: { _ in true },
            judge: { principal, chosen in
                principal.role == chosen.purpose.map { AttackLab.role(for: $0) }
                    ? nil : TLSRefusal(.role, "the wrong role")
            })
        return try #require(TLSSession(lab.tls, purpose: nil, policy: policy))
    }

    private func step(_ session: TLSSession) -> End {
        switch session.handshake() {
        case .needsInput: .open
        case .done: .done
        case .failed: .failed
        }
    }

    /// Runs a handshake to its end. `change` may modify the client's bytes before the server gets them.
    private func handshake(
        _ client: TLSSession, _ server: TLSSession, _ change: ([UInt8]) -> [UInt8]
    ) -> (client: End, server: End) {
        var (mine, theirs) = (End.open, End.open)
        for _ in 0..<6 {
            if mine == .open { mine = step(client) }
            let said = Array(client.takeOutput().readableBytesView)
            if !said.isEmpty, theirs == .open {
                let bytes = change(said)
                server.feed(ByteBuffer(bytes: bytes))
                theirs = step(server)
            }
            let answer = Array(server.takeOutput().readableBytesView)
            client.feed(ByteBuffer(bytes: answer))
        }
        return (mine, theirs)
    }

    private func client(_ purpose: Purpose, _ tls: TLSContext) throws -> TLSSession {
        let policy = TLSPolicy(serves: { _ in false }, judge: { _, _ in nil })
        return try #require(TLSSession(tls, purpose: purpose, policy: policy))
    }

    @Test("An unmodified handshake succeeds", arguments: Purpose.ofCalls)
    func honest(_ purpose: Purpose) throws {
        let server = try server()
        let ends = handshake(try client(purpose, lab.context(purpose)), server) { $0 }
        #expect(ends.client == .done && ends.server == .done)
        #expect(server.principal?.uri == AttackLab.identity(for: purpose) && server.purpose == purpose)
    }

    @Test(
        "A handshake with modified bytes fails or keeps the right identity: it never traps or impersonates",
        arguments: 0..<4 as Range<UInt64>)
    func mutated(_ seed: UInt64) throws {
        var chance = Chance(state: seed)
        let tls = try Dictionary(uniqueKeysWithValues: Purpose.ofCalls.map { ($0, try lab.context($0)) })
        var failedCount = 0
        for _ in 0..<40 {
            let purpose = Purpose.ofCalls.randomElement(using: &chance)!
            let server = try server()
            let flight = Int.random(in: 0...1, using: &chance)
            var number = 0
            let ends = handshake(try client(purpose, tls[purpose]!), server) { said in
                defer { number += 1 }
                guard number == flight else { return said }
                var bytes = said
                let position = Int.random(in: 0..<bytes.count, using: &chance)
                switch Int.random(in: 0..<7, using: &chance) {
                case 0: bytes[position] ^= 1 << UInt8.random(in: 0..<8, using: &chance)
                case 1: bytes[position] = .random(in: .min ... .max, using: &chance)
                case 2: bytes.removeSubrange(position...)
                case 3: bytes.remove(at: position)
                case 4: bytes.insert(contentsOf: bytes[..<position], at: position)
                case 5: bytes.swapAt(position, Int.random(in: 0..<bytes.count, using: &chance))
                default: bytes = (0..<bytes.count).map { _ in .random(in: .min ... .max, using: &chance) }
                }
                return bytes
            }
            if ends.server == .done {
                // Unprotected bytes, such as the version in a record header, may change without an effect.
                #expect(server.principal?.uri == AttackLab.identity(for: purpose) && server.purpose == purpose)
            } else {
                failedCount += 1
            }
        }
        #expect(failedCount > 20)
    }

    @Test("Each direction changes its key when the old one has encrypted its maximum number of records")
    func newKeys() throws {
        let server = try #require(
            TLSSession(
                lab.tls, purpose: nil, policy: TLSPolicy(serves: { _ in true }, judge: { _, _ in nil }),
                maximumRecordsPerKey: 2))
        let client = try #require(
            TLSSession(
                lab.context(.peer), purpose: .peer, policy: TLSPolicy(serves: { _ in false }, judge: { _, _ in nil }),
                maximumRecordsPerKey: 2))
        let ends = handshake(client, server) { $0 }
        try #require(ends.client == .done && ends.server == .done)
        for number in 0..<200 {
            let message = [UInt8](repeating: UInt8(number), count: TLSSession.maximumRecordBytes + 1)
            for (from, to) in [(client, server), (server, client)] {
                #expect(message.withUnsafeBytes { from.write($0) })
                to.feed(from.takeOutput())
                var received = ByteBufferAllocator().buffer(capacity: 2 * message.count)
                _ = to.read(into: &received)
                try #require(Array(received.readableBytesView) == message)
            }
        }
        #expect(client.keyUpdateCount == 100 && server.keyUpdateCount == 100)
    }

    @Test("A read says whether everything was read, and a close notification after the last bytes is not missed")
    func lastBytes() throws {
        let (client, server) = (try client(.client, lab.context(.client)), try server())
        let ends = handshake(client, server) { $0 }
        try #require(ends.client == .done && ends.server == .done)
        func pass() { server.feed(client.takeOutput()) }
        func read() -> (TLSSession.ReadResult, [UInt8]) {
            var bytes = ByteBufferAllocator().buffer(capacity: 100)
            let result = server.read(into: &bytes)
            return (result, Array(bytes.readableBytesView))
        }
        for message in [[1, 2], [3]] as [[UInt8]] { #expect(message.withUnsafeBytes(client.write)) }
        pass()
        #expect(read() == (.allBytes, [1, 2, 3]))
        #expect(read() == (.needsInput, []))
        #expect(([4] as [UInt8]).withUnsafeBytes(client.write))
        client.shutdown()
        pass()
        #expect(read() == (.bytes, [4]))
        #expect(read() == (.closeNotify, []))
    }

    @Test("A handshake that arrives byte by byte succeeds")
    func byteByByte() throws {
        let server = try server()
        let client = try client(.client, lab.context(.client))
        var ends = (client: End.open, server: End.open)
        for _ in 0..<6 {
            if ends.client == .open { ends.client = step(client) }
            for byte in client.takeOutput().readableBytesView {
                server.feed(ByteBuffer(integer: byte))
                if ends.server == .open { ends.server = step(server) }
            }
            let answer = Array(server.takeOutput().readableBytesView)
            client.feed(ByteBuffer(bytes: answer))
        }
        #expect(ends.client == .done && ends.server == .done)
    }
}
