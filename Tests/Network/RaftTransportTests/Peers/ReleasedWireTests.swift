import NIOPosix
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("Calls between members of two wire versions", .live, .timeLimit(.minutes(20)))
struct ReleasedWireTests {
    private static let generation = ClusterGeneration(id: 9, attempt: 2, superseded: [5, 4])
    private static let generationBytes =
        Array("supersedes".utf8) + ([0xFFFF_A77E_0000_0002, 5, 4, 0, ~9] as [UInt64]).flatMap { Wire.bytes($0) }

    /// Checks that a call has the released bytes on the wire, and today's at both ends. An answer is a response, or the details
    /// of a failure.
    private func check(
        _ method: Method, as released: Method? = nil, request: (now: [UInt8], old: [UInt8]),
        answer: (now: [UInt8], old: [UInt8]), fails: Bool = false
    ) async throws {
        let authority = try TestAuthority()
        let group = MultiThreadedEventLoopGroup.singleton
        let server = try RPCServer(listen: "127.0.0.1:0", tls: authority.context(.peer, "1"), group: group)
        let received = Locked<[[UInt8]]>([])
        var table = ServiceTable()
        table.register(method) { call in
            received.withLock { $0.append(call.request) }
            if fails { call.fail(RPCStatus(.unavailable, "no", details: answer.now)) } else { call.respond(answer.now) }
        }
        ReleasedWire.offerBackup(in: &table)
        server.serve(.peer, table)
        server.start()
        var limits = TransportLimits()
        limits.wireVersion = .first
        let connection = try await RPCConnection.connect(
            to: "127.0.0.1:\(server.port)", tls: authority.context(.peer, "2"), purpose: .peer, on: group,
            timeout: .seconds(60), limits: limits)

        var onWire: [UInt8]
        do { onWire = try await connection.call(released ?? method, request.old, timeout: .seconds(60)) } catch {
            onWire = error.details
        }
        let translated = await connection.callMember(method, request.now, timeout: .seconds(60))
        await server.stop()
        #expect(onWire == answer.old)
        #expect((fails ? translated.failure?.details : try translated.get()) == answer.now)
        #expect(received.withLock { $0 } == [request.now, request.now])
        #expect(ReleasedWire.form(of: method)?.request.toReleased(request.now) == request.old)
    }

    @Test("Hellos and their refusals keep their released bytes")
    func hellos() async throws {
        let hello = Hello(
            cluster: "test", node: 2, incarnation: Incarnation(rawValue: 2), bootstrap: nil, configuration: .zero)
        // Field 125, with 50 bytes.
        let old = PeerCodec.encode(hello) + [0xEA, 0x07, 50] + Self.generationBytes
        let refusals: [HelloRefusal: [UInt8]] = [
            .removed: Array("removed".utf8), .successor(Self.generation): Self.generationBytes,
            .asksToRejoin(token: 7): Array("rejoin?".utf8) + [7, 0, 0, 0, 0, 0, 0, 0],
        ]
        for (refusal, bytes) in refusals {
            try await check(
                PeerMethods.hello, request: (PeerCodec.encode(hello, generation: Self.generation), old),
                answer: (refusal.encoded, bytes), fails: true)
        }
        try await check(
            PeerMethods.hello, request: (PeerCodec.recoveryQuestion, []),
            answer: (HelloRefusal.recovered.encoded, Array("recovered".utf8)), fails: true)
    }

    @Test("So do the calls of hosts")
    func hosts() async throws {
        let ticket: ([UInt8], [UInt8]) = (MoveTicket(number: 258).encoded, [2, 1, 0, 0, 0, 0, 0, 0])
        try await check(HostMethods.beginMove, request: ([], []), answer: ticket)
        try await check(HostMethods.resume, request: ticket, answer: ([], []))
        try await check(HostMethods.release, request: ([], []), answer: (ReleaseResponse(outline: [7]).encoded, [7]))
        // Each step has generation 5 and the group "g". These three also have a body.
        for (method, kind, tag) in [
            (HostMethods.requestTurn, 1, 26), (HostMethods.readSnapshot, 4, 34), (HostMethods.openSnapshot, 7, 42),
        ] as [(Method, UInt8, UInt8)] {
            try await check(
                method, as: HostMethods.backup,
                request: ([8, 5, 18, 1, 103, tag, 2, 24, 1], [8, kind, 16, 5, 26, 1, 103, 34, 2, 24, 1]),
                answer: ([7], [7]))
        }
        let marks = MarksResponse(marks: [7]).encoded
        for (method, kind, answer) in [
            (HostMethods.listGroups, 2, [7]), (HostMethods.buildSnapshot, 3, [7]),
            (HostMethods.pauseMessages, 5, marks),
            (HostMethods.keepSnapshot, 6, marks), (HostMethods.readMarks, 8, marks),
        ] as [(Method, UInt8, [UInt8])] {
            try await check(
                method, as: HostMethods.backup, request: ([8, 5, 18, 1, 103], [8, kind, 16, 5, 26, 1, 103]),
                answer: (answer, [7]))
        }
    }

    @Test("Release 0.4.0 finds only superseded generations in the bytes of one, and its own bytes are understood")
    func bytes() throws {
        let generation = ClusterGeneration(id: 9, attempt: 2, superseded: [5, 4])
        #expect(ClusterGeneration(decoding: generation.encoded) == generation)
        var reader = ByteReader(generation.encoded.dropFirst(10), of: "generations")
        while let number = try? reader.take(UInt64.self) { #expect(number != generation.id) }
        #expect(
            ClusterGeneration(decoding: generation.encoded.dropLast(16))
                == .init(id: 0, attempt: 2, superseded: [5, 4]))
    }
}
