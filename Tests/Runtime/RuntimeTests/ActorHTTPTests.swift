import Foundation
import RaftActors
import TestSupport
import Testing

private struct Guestbook: ReplicatedActor {
    static let kind = "book"
    static let messages: [any ActorMessage<Self>.Type] = [Sign.self, Erase.self]
    static let queries: [any ActorQuery<Self>.Type] = [Entries.self]
    var count = 0
}

private struct Sign: ActorMessage {
    struct Blot: Codable {
        init(from decoder: any Decoder) throws {
            TrapScope.noteTrap()
            throw CancellationError()
        }
    }

    static let name = "sign"
    var note: String?
    var blot: Blot?

    func apply(to book: inout Guestbook, in context: inout Guestbook.Context) -> String {
        book.count += 1
        return "\(book.count) \(context.caller ?? "")"
    }
}

private struct Erase: ActorMessage {
    static let name = "erase"
    static let isOpenToClients = false
    func apply(to book: inout Guestbook) { book.count = 0 }
}

private struct Entries: ActorQuery {
    static let name = "entries"
    func answer(from book: Guestbook) -> Int { book.count }
}

/// Only host 1 has a replica.
private enum Inn: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Guestbook.self]
    static let groupCount = 1
    static let replicaCount = 1
    static func allows(_ call: ActorCall) -> Bool { call.callerName != "eve" }
}

@Suite("Calls to actors over HTTP", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct ActorHTTPTests {
    private let patience = Duration.seconds(300)
    private let lab: RuntimeLab
    private let ip = "127.98.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
    private var list: String { lab.directory.file("crl.pem") }

    init() throws {
        lab = try RuntimeLab()
        _ = try lab.authority.revoke([], in: list)
    }

    private func address(_ id: NodeID) -> String { "\(ip):2300\(id)" }
    private func audit(_ id: NodeID) -> String { lab.directory.file("audit-\(id)") }

    private func issue(
        _ identity: String?, by authority: CertificateAuthority? = nil, usage: String = "serverAuth,clientAuth",
        isCA: Bool = false, valid: ClosedRange<Int64> = -9000...90_000
    ) throws -> TLSFiles {
        try lab.issue(identity, at: ip, by: authority, usage: usage, isCA: isCA, valid: valid)
    }

    private func host(_ id: NodeID, _ body: @escaping @Sendable (ActorHost<Inn>) async throws -> Void) async throws {
        var tls = try issue("test/peer/\(id)")
        tls.crl = list
        var options = HostOptions()
        options.audit = audit(id)
        options.limits.maximumFailedHandshakesPerAddress = 1000
        options.limits.handshakeTimeout = patience
        try await withActorHost(
            Inn.self, id: id, directory: lab.data(id), listen: address(id), tls: tls,
            hosts: Dictionary([1, id].map { ($0, address($0)) }) { $1 }, bootstrap: id == 1, options: options,
            logger: lab.logger
        ) { host in
            try await host.untilReady(within: patience)
            try await body(host)
        }
    }

    private func send(_ text: String, as tls: TLSFiles?, to id: NodeID, protocol name: String = "http/1.1") async throws
        -> Transcript
    {
        try await lab.send(text, as: tls, to: address(id), protocol: name, within: patience)
    }

    /// Repeats a call once, because an election on a busy machine may interrupt it.
    private func post(
        _ path: String, _ body: String = "{}", field: String = "Accept: */*", as tls: TLSFiles?, to id: NodeID = 2
    ) async throws -> Transcript {
        let lines = [
            "POST /actors/book/\(path)?timeout=60 HTTP/1.1", "Content-Type: application/json", field,
            "Content-Length: \(body.utf8.count)", "", body,
        ]
        let request = lines.joined(separator: "\r\n")
        let answer = try await send(request, as: tls, to: id)
        guard answer.text.contains(/"reason":"(unavailable|outcomeUnknown)"/) else { return answer }
        return try await send(request, as: tls, to: id)
    }

    /// The names of the calls that are served; nil if the handshake fails.
    private func verdictOverHTTP(_ tls: TLSFiles?) async throws -> [String]? {
        var served: [String] = []
        for name in ["entries", "sign", "erase"] {
            let answer = try await post("a/\(name)", as: tls).text
            if answer.isEmpty { return nil }
            if answer.hasPrefix("HTTP/1.1 200") {
                served.append(name)
            } else {
                #expect(answer.hasPrefix("HTTP/1.1 403"))
            }
        }
        return served
    }

    private func nativeVerdict(_ tls: TLSFiles?) async throws -> [String]? {
        if try await send("", as: tls, to: 2, protocol: "raft-client/1").text.isEmpty { return nil }
        return try await withActorClient(Inn.self, endpoints: [address(2)], tls: #require(tls)) { client in
            let book = client.actor(kind: "book", "a")
            var served: [String] = []
            for name in ["entries", "sign", "erase"] {
                do throws(RaftClientError) {
                    _ =
                        try await name == "entries"
                        ? book.query(name, timeout: patience) : book.send(name, timeout: patience)
                    served.append(name)
                } catch {
                    #expect(error.code == .notAuthorized || error.reason == .node(.notAuthorized))
                }
            }
            return served
        }
    }

    @Test("Each role and each kind of bad certificate gets the same verdict over HTTP and over our protocol")
    func verdicts() async throws {
        let ann = "test/client/ann"
        let revoked = try issue(ann)
        _ = try lab.authority.revoke([revoked.certificate], in: list)
        var cases: [(name: String, tls: TLSFiles?, served: [String]?)] = try [
            ("refused by allows", issue("test/client/eve"), []),
            ("no certificate", nil, nil),
            ("revoked", revoked, nil),
            ("expired", issue(ann, valid: -9000...(-8000)), nil),
            ("not valid yet", issue(ann, valid: 8000...9000), nil),
            ("another authority", issue(ann, by: CertificateAuthority(name: "test")), nil),
            ("another cluster", issue("other/client/ann"), nil),
            ("no identity", issue(nil), nil),
            ("unknown role", issue("test/root/ann"), nil),
            ("only for servers", issue(ann, usage: "serverAuth"), nil),
            ("an authority", issue(ann, isCA: true), nil),
        ]
        let rights: [CertificateRole: [String]] = [.client: ["entries", "sign"], .clientRead: ["entries"]]
        for role in CertificateRole.allCases { cases.append(("\(role)", try issue("test/\(role)/7"), rights[role])) }
        try await host(1) { [cases] _ in
            try await host(2) { _ in
                for (name, tls, served) in cases {
                    #expect(try await verdictOverHTTP(tls) == served, "\(name)")
                    #expect(try await nativeVerdict(tls) == served, "\(name)")
                }
                for (id, part) in [(1, "raft://test/peer/2"), (2, "over HTTP")] as [(NodeID, String)] {
                    try await eventually("host \(id) audits the refusal", limit: patience) {
                        try String(contentsOfFile: audit(id), encoding: .utf8).split(separator: "\n").contains {
                            $0.contains("raft://test/client/eve") && $0.contains(part)
                        }
                    }
                }
            }
        }
    }

    @Test(
        "A key is its caller's at every host and in both protocols, and a stream lasts until its certificate is revoked"
    )
    func keysAndStreams() async throws {
        let ann = try issue("test/client/ann")
        let bob = try issue("test/client/bob")
        let key = "Idempotency-Key: 17"
        try await host(1) { _ in
            try await host(2) { second in
                let stream = try await post("a%2Fb/entries", field: "Accept: text/event-stream", as: bob)
                #expect(stream.text.contains("data: 0"))
                #expect(stream.text.contains("X-Accel-Buffering: no"), "nginx passes each event on at once")
                let reply = "1 raft://test/client/ann"
                #expect(try await post("a%2Fb/sign", field: key, as: ann).text.contains(reply))
                #expect(try await post("a%2Fb/sign", field: key, as: ann, to: 1).text.contains(reply))
                let native = try await withActorClient(Inn.self, endpoints: [address(1)], tls: ann) {
                    try await $0.actor(Guestbook.self, "a/b").send(Sign(), key: "17", timeout: patience)
                }
                #expect(native == reply)
                #expect(try await post("a%2Fb/sign", #"{"note":""}"#, field: key, as: ann).text.contains("keyReused"))
                let idle = try await post("a%2Fb/sign", field: key, as: bob)
                #expect(idle.text.contains("2 raft://test/client/bob"))
                try await eventually("the change arrives", limit: patience) { stream.text.contains("data: 2") }

                _ = try lab.authority.revoke([bob.certificate], in: list)
                second.raft.reload("a test")
                try await eventually("both are closed", limit: patience) { stream.isClosed && idle.isClosed }
            }
        }
    }

    @Test("A trap in a decoder holds that call on every host, also if its own has no replica")
    func trap() async throws {
        let ann = try issue("test/client/ann")
        try await host(1) { _ in
            try await host(2) { _ in
                let held = #""reason":"held","mayHaveApplied":"#
                #expect(try await post("a/sign", #"{"blot":1}"#, as: ann).text.contains(held + "false"))
                try await eventually("the other host holds it", limit: patience) {
                    try await post("a/sign", field: "Idempotency-Key: 1", as: ann, to: 1).text.contains(held + "true")
                }
                #expect(try await post("b/sign", as: ann).text.hasPrefix("HTTP/1.1 200"))
            }
        }
    }
}
