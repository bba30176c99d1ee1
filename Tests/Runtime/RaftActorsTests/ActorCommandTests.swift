import Foundation
import RaftCommandLine
import TestSupport
import Testing

@testable import RaftActors

extension LibraryHosts {
    private func parse<Command: ParsableCommand>(_: Command.Type, _ words: [String]) throws -> Command {
        try Command.parse(words + ["--context", layout.contextFile, "--timeout", "200s"])
    }

    fileprivate func list(_ words: String...) async throws -> (text: String, note: String?) {
        try await parse(ActorList<Library>.self, words).result()
    }

    fileprivate func show(_ words: String...) async throws -> (text: String, failure: Failure?) {
        try await parse(ActorShow<Library>.self, words).result()
    }

    fileprivate func send(_ words: String...) async throws -> String {
        try await parse(ActorSend<Library>.self, words).result()
    }

    fileprivate func export(_ kind: String, to write: (String) -> Bool) async throws {
        try await parse(ActorExport<Library>.self, [kind]).export(to: write)
    }

    fileprivate func client(
        _ name: String = "client", _ body: (ActorClient<Library>) async throws -> Void
    ) async throws {
        var options = RaftClientOptions()
        options.timeout = Self.patience
        try await withActorClient(
            Library.self, endpoints: [layout.addresses[0]], tls: files(name), options: options, body)
    }

    fileprivate func expectAudit(_ parts: String...) async throws {
        try await eventually("a record with \(parts)", limit: Self.patience) {
            try String(contentsOfFile: audit, encoding: .utf8).split(separator: "\n").contains { line in
                parts.allSatisfy { line.contains($0) }
            }
        }
    }
}

private func expect(
    _ code: Failure.Code, _ text: String, sourceLocation: SourceLocation = #_sourceLocation,
    _ body: () async throws -> some Any
) async {
    let error = await #expect(throws: (any Error).self, sourceLocation: sourceLocation) { _ = try await body() }
    let failure = error.flatMap(Failure.init(known:))
    #expect(
        failure?.code == code && failure?.message.contains(text) == true, "\(String(describing: error))",
        sourceLocation: sourceLocation)
}

@Suite("Listing, showing and calling actors by name", .loopbackRange, .live, .serialized, .timeLimit(.minutes(20)))
struct ActorCommandTests {
    private let directory: TemporaryDirectory
    private let patience = LibraryHosts.patience

    init() throws { directory = try TemporaryDirectory() }

    @Test("Pages have every id once and in order, also from a host that the caller does not know")
    func pages() async throws {
        let hosts = try LibraryHosts(in: directory.path, count: 2)
        // The first ones are all in one group, so one round of calls cannot fill a page.
        let crowded = (1000...1999).map { "a\($0)" }.filter { Library.groupIndex(of: "book", $0) == 0 }.prefix(50)
        let ids = Array(crowded) + (10...29).map { "b\($0)" } + ["e\u{301}", "z\n\u{1B}[2J\\", "\u{E9}"]
        try await hosts.run { first in
            for id in ids.reversed() {
                try await first.actor(Book.self, id).send(Book.Write(text: ""), timeout: patience)
            }
            try await hosts.run(2) { second in
                try await eventually("groups have moved", limit: patience) {
                    first.status.groupCount == 2 && second.status.leaderCount == 2
                }
                let client = try ActorClient<Library>(context: hosts.layout.contextFile)
                for limit in [7, 40, .max] {
                    var (all, page): ([String], [String]) = ([], [])
                    repeat {
                        page = try await client.ids(of: Book.self, after: all.last, limit: limit, timeout: patience)
                        #expect(page.count <= limit)
                        all += page
                    } while page.count == limit
                    #expect(all.map { Array($0.utf8) } == ids.map { Array($0.utf8) })
                }
                await expect(.refused, "1 or more") { try await client.ids(of: Book.self, limit: 0) }
                await client.close()
                #expect(try await second.ids(of: Book.self, timeout: patience) == ids)
                #expect(try await first.ids(of: Shelf.self, timeout: patience) == [])

                #expect(
                    try await hosts.list("book", "--after", "b", "--limit", "2") == (
                        "b10\nb11\n", "2 of 73 are shown; see --limit and --after"
                    ))
                #expect(try await hosts.list("book", "--after", "z") == ("z\\x0a\\x1b[2J\\\n\u{E9}\n", nil))
                #expect(
                    try await hosts.list("book", "--after", "z", "--limit", "1", "-o", "json").text
                        == #"{"kind":"book","count":73,"ids":["z\n\u001b[2J\\"],"more":true}"# + "\n")
                #expect(
                    try await hosts.list().text == """
                        KIND   ACTORS  MESSAGES         QUERIES
                        book   73      burn,lend,write  lend,page
                        shelf  0       -                -

                        """)
            }
        }
    }

    @Test("An export has a line for each actor, names a state that is too large, and is audited")
    func export() async throws {
        struct Line: Decodable {
            let id: String
            let state: Book?
            let problem: String?
        }
        let hosts = try LibraryHosts(in: directory.path)
        // Some group has two of them, and so a second page.
        let ids = ["a", "b", "c", "d", "z\n\u{1B}\""]
        try await hosts.run { host in
            for id in ids + ["huge"] {
                let write = Book.Write(text: "x", times: id == "huge" ? 3 << 20 : 256 << 10)
                try await host.actor(Book.self, id).send(write, timeout: patience)
            }
            var text = ""
            await expect(.refused, "missing in 1 of the lines") {
                try await hosts.export("book") { page in
                    text += page
                    return true
                }
            }
            let lines = try text.utf8.split(separator: 10).map { try JSONDecoder().decode(Line.self, from: Data($0)) }
            #expect(lines.filter { $0.state?.pages.count == 1 }.map(\.id).sorted() == ids)
            #expect(lines.filter { $0.problem != nil }.map(\.id) == ["huge"])
            try await hosts.expectAudit("export the actors of kind book", "admin/dev")

            var pages: [String] = []
            try await hosts.export("shelf") { page in
                pages.append(page)
                return false
            }
            #expect(pages == [""])
            await expect(.usage, "poem") { try await hosts.export("poem") { _ in true } }
        }
    }

    @Test("The clients of a context file do not trust a host that the list beside its authority revokes")
    func revokedHost() async throws {
        let hosts = try LibraryHosts(in: directory.path)
        try await hosts.run { _ in
            let (path, authority) = (hosts.layout.contextFile, hosts.files("ca"))
            let write = { (timeout: Duration) in
                try await withActorClient(Library.self, context: path) {
                    _ = try await $0.actor(Book.self, "emma").send(Book.Write(text: ""), timeout: timeout)
                }
            }
            try await write(patience)
            _ = try CertificateAuthority(certificate: authority.certificate, key: authority.key)
                .revoke([hosts.files("node-1").certificate], in: hosts.layout.directory + "/certificates/crl.pem")
            let send = try ActorSend<Library>.parse([
                "book", "emma", "write", #"{"text":""}"#, "--context", path, "--timeout", "5s",
            ])
            for call in [{ try await write(.seconds(5)) }, { _ = try await send.result() }] {
                try await eventually("a refusal that names the revocation", limit: patience) {
                    let error = await #expect(throws: (any Error).self) { try await call() }
                    return error.map { "\($0)".contains("revoked") && "\($0)".contains(", serial ") } ?? true
                }
            }
        }
    }

    @Test("An actor is shown with its own timers and effects, as text that a terminal does not act on")
    func show() async throws {
        let hosts = try LibraryHosts(in: directory.path)
        let group = Library.groupIndex(of: "book", "emma")
        let neighbour = try #require((1...99).map { "b\($0)" }.first { Library.groupIndex(of: "book", $0) == group })
        try await hosts.run { host in
            host.onEffect(of: Book.self) { _, _, _, _ in throw Unexpected("no\u{1B}[2J mail") }
            let emma = host.actor(Book.self, "emma")
            try await emma.send(Book.Write(text: "\u{1B}]0;\u{9B}\u{202E}"), timeout: patience)
            try await emma.send(Book.Lend(reader: "ann"), timeout: patience)
            try await host.actor(Book.self, neighbour).send(Book.Lend(reader: "bob"), timeout: patience)
            try await eventually("the effect fails", limit: patience) {
                try await hosts.show("book", "emma").text.contains(#"no\x1b[2J mail"#)
            }
            let (text, failure) = try await hosts.show("book", "emma")
            #expect(
                failure == nil
                    && text.hasPrefix(
                        #"""
                        actor    book "emma"
                        group    actors-\#(group)-of-4, led by host 1
                        state    {"pages":["\u001b]0;\u009b\u202e"]}
                        timers   1
                        effects  1
                        backlog  0

                        """#),
                "\(text)")
            #expect(text.contains(#"2100-01-01T00:00:00Z  "ann""#) && !text.contains("bob"), "\(text)")
            let json = try await hosts.show("book", "emma", "-o", "json").text
            let fields = try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any]
            #expect(fields?["state"] as? [String: [String]] == ["pages": ["\u{1B}]0;\u{9B}\u{202E}"]])
            #expect(!(text + json).unicodeScalars.contains { $0 != "\n" && MemberText.isControl($0) })

            try await emma.send(Book.Burn(), timeout: patience)
            let removed = try await hosts.show("book", "emma")
            #expect(removed.failure == Failure(.absent, #"book "emma" does not exist"#))
            #expect(removed.text.contains("state    -\ntimers   0\neffects  1\n"), "\(removed.text)")

            try await emma.send(Book.Write(text: "x", times: 4 << 20), timeout: patience)
            let large = try await hosts.show("book", "emma")
            #expect(large.failure?.message.contains(#"state of book "emma": it has more than 3145728 bytes"#) == true)
            #expect(large.text.contains("state    -\ntimers   0\neffects  1\n"))
        }
    }

    @Test("The backlog counts an actor's messages while their receiver is down")
    func backlog() async throws {
        let hosts = try LibraryHosts(in: directory.path, count: 2)
        try await hosts.run { first in
            try await hosts.run(2) { second in
                try await eventually("groups have moved", limit: patience) {
                    first.status.groupCount == 2 && second.status.leaderCount == 2
                }
            }
            let here = first.raft.groupNames
            let ids = Dictionary(grouping: (1...99).map { "b\($0)" }) {
                here.contains("actors-\(Library.groupIndex(of: "book", $0))-of-4")
            }
            let (sender, receiver) = try (#require(ids[true]?.first), #require(ids[false]?.first))
            for _ in 1...2 {
                try await first.actor(Book.self, sender).send(Book.Cite(book: receiver), timeout: patience)
            }
            #expect(try await hosts.show("book", sender).text.hasSuffix("backlog  2\n"))
            await expect(.unavailable, "cannot list the actors of kind book in actors-") {
                try await first.ids(of: Book.self, timeout: .seconds(1))
            }
        }
    }

    @Test("Only an administrator sees actors, whatever the service allows, and that is audited")
    func permissions() async throws {
        let hosts = try LibraryHosts(in: directory.path)
        let stem = hosts.layout.directory + "/certificates/ca"
        let observer = hosts.files("observer")
        try CertificateAuthority(certificate: stem + ".pem", key: stem + "-key.pem")
            .issue(Principal(cluster: "dev", certificateRole: .observer, name: "eve"))
            .write(certificate: observer.certificate, key: observer.key)
        try await hosts.run { host in
            try await host.actor(Book.self, "diary").send(Book.Write(text: "secret"), timeout: patience)
            for name in ["client", "observer"] {
                try await hosts.client(name) { client in
                    await expect(.notAuthorized, "role admin") { try await client.ids(of: Book.self) }
                }
            }
            try await hosts.expectAudit("observer/eve", "InspectActors", "refused")

            // The method is also closed on the path of a client's queries.
            let router = CallRouter(
                inspecting: hosts.layout.addresses, tls: try TLSContext(hosts.files("client")), timeout: patience)
            let request = InGroupRequest(
                group: "actors-0-of-4", method: UInt32(ClientMethods.inspectActors.id),
                request: try CodedValue.message(ActorInspection.list(kind: "book", after: nil, limit: 1)))
            await expect(.notAuthorized, "is for admin") {
                try await router.call(ClientMethods.callGroup, request.encoded(), isRead: true, nil) { $0 }
            }
            await router.close()

            try await hosts.client("admin") { client in
                let ids = try await client.ids(of: Book.self)
                #expect(ids == ["diary"])
            }
            try await hosts.expectAudit("admin/dev", #"list the actors of kind book","result":"done""#)
            #expect(try await hosts.show("book", "diary").text.contains("secret"))
            try await hosts.expectAudit("admin/dev", #"show book \"diary\"","result":"done""#)
            await expect(.notAuthorized, #"query page of book "diary": "#) {
                try await hosts.send("book", "diary", "page", #"{"number":0}"#)
            }
            await expect(.notAuthorized, #"message burn to book "diary": "#) {
                try await hosts.send("book", "diary", "burn")
            }
            try await hosts.expectAudit("client/dev", "may not send", "refused")
        }
    }

    @Test("Messages and queries are called by name, and each error names the actor")
    func send() async throws {
        let hosts = try LibraryHosts(in: directory.path)
        try await hosts.run { host in
            let count = try await hosts.send("book", "emma", "write", #"{"text":"a\u001b"}"#)
            #expect(count == "1\n")
            #expect(try await hosts.send("book", "emma", "page", #"{"number":0}"#) == #""a\u001b""# + "\n")
            #expect(try await hosts.send("book", "emma", "lend", "--query", "-o", "json") == #"{"reply":true}"# + "\n")
            #expect(
                try await hosts.send("book", "emma", "lend", #"{"reader":"ann"}"#) == "\"raft://dev/client/dev\"\n")
            let emma = host.actor(kind: "book", "emma")
            #expect(try await emma.send("lend", json: #"{"reader":"ann"}"#, timeout: patience) == "null")
            await expect(.refused, #"query burn of book "emma": no such query; use one of lend, page"#) {
                try await emma.query("burn")
            }
            await expect(.refused, #"query page of book "emma": "#) {
                try await hosts.send("book", "emma", "page", #"{"number":7}"#)
            }
            let typed = host.actor(Book.self, "emma")
            await expect(.refused, #"query page of book "emma": "#) {
                try await typed.until(Book.Page(number: 7), within: patience) { _ in true }
            }
            await expect(.refused, #"query page of book "emma": "#) {
                for try await _ in typed.changes(of: Book.Page(number: 7)) {}
            }
            for _ in 1...2 {
                #expect(try await hosts.send("book", "emma", "write", #"{"text":"b"}"#, "--key", "k") == "2\n")
            }
            await expect(.refused, #"message write to book "emma": "#) {
                try await hosts.send("book", "emma", "write", #"{"text":"c"}"#, "--key", "k")
            }
            try await hosts.client { client in
                await expect(.notAuthorized, #"message cite to book "emma": "#) {
                    try await client.actor(kind: "book", "emma").send("cite", json: #"{"book":"a"}"#)
                }
            }
            #expect(try await hosts.send("book", "emma", "burn") == "null\n")
        }
    }

    @Test("Mistakes are wrong usage, and need no host")
    func mistakes() async throws {
        let hosts = try LibraryHosts(in: directory.path)
        await expect(.usage, "boko: no such kind; use one of book, shelf") { try await hosts.list("boko") }
        await expect(.usage, #"book "": the actor's id has 0 bytes"#) { try await hosts.show("book", "") }
        await expect(.usage, #"book "a" has no message or query read; it has burn, lend, page, write"#) {
            try await hosts.send("book", "a", "read")
        }
        await expect(.usage, #"message write to book "a": text: expected a string, found 1"#) {
            try await hosts.send("book", "a", "write", #"{"text":1}"#)
        }
        await expect(.usage, "--key is for messages") { try await hosts.send("book", "a", "page", "--key", "k") }
        await expect(.notAuthorized, "only actors and hosts") { try await hosts.send("book", "a", "cite") }
        await expect(.usage, "time: no such field; expected only text, times") {
            try await hosts.send("book", "a", "write", #"{"text":"","time":2}"#)
        }
    }

    @Test("A state whose encoding traps is held like a query, and everything else is served")
    func trap() async throws {
        // The process that traps runs the test again, and must use the same data.
        let owner = ProcessInfo.processInfo.environment["RAFT_TRAP_MARK"] == nil ? getpid() : getppid()
        let shared = FileManager.default.temporaryDirectory.appending(path: "raft-trap-show-\(owner)").path
        try FileManager.default.createDirectory(atPath: shared, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: shared) }
        let hosts = try LibraryHosts(in: directory.path)
        let hasTrapped = try await endsInTrap {
            let ended = DispatchSemaphore(value: 0)
            Task {
                try? await hosts.run(data: shared + "/data") { host in
                    for (id, text) in [("emma", "ink"), ("plain", "")] {
                        try await host.actor(Book.self, id).send(Book.Write(text: text), timeout: patience)
                    }
                    _ = try? await hosts.show("book", "emma")
                    try await Task.sleep(for: patience)
                }
                ended.signal()
            }
            ended.wait()
        }
        try #require(hasTrapped)
        try await hosts.run(data: shared + "/data") { _ in
            await expect(.refused, #"showing book "emma", from raft://dev/admin/dev"#) {
                try await hosts.show("book", "emma")
            }
            await expect(.refused, "missing in 1 of the lines") { try await hosts.export("book") { _ in true } }
            let plain = try await hosts.show("book", "plain")
            #expect(plain.failure == nil)
            #expect(try await hosts.send("book", "emma", "page", #"{"number":0}"#) == "\"ink\"\n")
        }
    }
}
