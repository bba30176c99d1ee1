import Logging
import Raft
import RaftPlatform
import RaftTransport
import TestSupport
import Testing

/// Changes the certificate files while connections are open.
@Suite("Changing certificates without a restart", .live, .timeLimit(.minutes(20)))
struct RotationTests {
    private func echo(_ connection: RPCConnection, _ purpose: Purpose) async -> [UInt8]? {
        try? await connection.call(AttackLab.echo[purpose]!, [1], timeout: .seconds(20))
    }

    /// Waits until a connection has ended.
    private func ended(_ connection: RPCConnection) async throws {
        while connection.isOpen { try await Task.sleep(for: .milliseconds(2)) }
    }

    /// Replaces a context's certificate and key with a new pair issued by `issuer`.
    private func replace(_ files: TLSFiles, _ forged: Forged) throws {
        try AttackLab.write(forged.keyPEM, files.key)
        try AttackLab.write(forged.chainPEM, files.certificate)
    }

    private func own(_ issuer: Forged, _ name: String = "raft://test/peer/1", notAfter: Int = 3600) throws -> Forged {
        try Forge.leaf("URI:\(name)", by: issuer, notAfter: notAfter)
    }

    @Test("A new certificate and key are used for new connections, and open connections stay")
    func leaf() async throws {
        let lab = try AttackLab()
        var old: [(Purpose, RPCConnection)] = []
        for purpose in Purpose.ofCalls { old.append((purpose, try await lab.connect(purpose))) }
        let before = lab.tls.certificate.fingerprint
        try replace(lab.files, own(lab.root))
        #expect(try lab.tls.reload().isEmpty)
        #expect(lab.tls.certificate.fingerprint != before)
        for (purpose, connection) in old {
            #expect(await echo(connection, purpose) == [1])
            #expect(try await lab.serves(purpose))
        }
        #expect(lab.tls.status.reloadCount == 1 && lab.tls.status.failureCount == 0)
        await lab.stop()
    }

    @Test("If a new file has a fault, the old one stays in use and the error names the file")
    func refused() async throws {
        let lab = try AttackLab(list: true)
        let files = lab.files
        let inUse = try own(lab.root)
        try replace(files, inUse)
        _ = try lab.tls.reload()
        let before = lab.tls.certificate.fingerprint
        let good = try own(lab.root)
        let stranger = try Forge.root("stranger")
        let steps: [(why: String, names: String, change: () throws -> Void)] = [
            ("another key", "does not belong", { try AttackLab.write(good.keyPEM, files.key) }),
            ("no key", "cannot be read", { try AttackLab.write("", files.key) }),
            (
                "half a certificate", "own.pem",
                { try AttackLab.write(String(good.chainPEM.prefix(200)), files.certificate) }
            ),
            ("no certificate", "does not exist", { unlink(files.certificate) }),
            ("expired", "expired", { try replace(files, own(lab.root, notAfter: -2)) }),
            ("another identity", "cannot change", { try replace(files, own(lab.root, "raft://test/peer/2")) }),
            ("another role", "cannot change", { try replace(files, own(lab.root, "raft://test/admin/1")) }),
            ("another authority's", "does not verify", { try replace(files, own(stranger)) }),
            ("no authority", "ca.pem", { try AttackLab.write("", files.ca) }),
            (
                "without its authority", "does not verify",
                {
                    try AttackLab.write(stranger.certificatePEM, files.ca)
                    try AttackLab.write(Forge.list(of: stranger), files.crl!)
                }
            ),
            ("no list", "crl.pem", { try AttackLab.write("", files.crl!) }),
            (
                "an old list", "past its next update",
                {
                    try AttackLab.write(Forge.list(of: lab.root, notAfter: -2), files.crl!)
                }
            ),
            (
                "a list of an unknown authority", "no revocation list of authority",
                {
                    try AttackLab.write(Forge.list(of: stranger), files.crl!)
                }
            ),
            ("a forged list", "was not signed by", { try AttackLab.write(Forge.list(of: Forge.root()), files.crl!) }),
            ("a key that others may read", "chmod 600", { chmod(files.key, 0o644) }),
        ]
        func restore() throws {
            try replace(files, inUse)
            try AttackLab.write(lab.root.certificatePEM, files.ca)
            try AttackLab.write(Forge.list(of: lab.root), files.crl!)
        }
        for (number, step) in steps.enumerated() {
            try step.change()
            let error = #expect(throws: RaftError.self, "\(step.why)") { try lab.tls.reload() }
            #expect(error?.message.contains(step.names) == true, "\(step.why): \(error?.message ?? "")")
            #expect(lab.tls.certificate.fingerprint == before, "\(step.why)")
            #expect(lab.tls.status.failureCount == number + 1)
            #expect(lab.tls.status.lastFailure == error?.message)
            try restore()
        }
        #expect(try await lab.serves(.client), "the old ones still serve")
        // Files that were faulty only for a while are accepted again.
        try replace(files, good)
        _ = try lab.tls.reload()
        #expect(lab.tls.certificate.fingerprint != before)
        #expect(lab.tls.status.lastFailure == nil)
        await lab.stop()
    }

    @Test("Removing an authority ends all connections that rely on it, and no others")
    func authority() async throws {
        let lab = try AttackLab()
        let second = try Forge.root("second")
        try AttackLab.write(lab.root.certificatePEM + second.certificatePEM, lab.files.ca)
        _ = try lab.tls.reload()
        var old: [(Purpose, RPCConnection)] = []
        var new: [(Purpose, RPCConnection)] = []
        for purpose in Purpose.ofCalls {
            old.append((purpose, try await lab.connect(purpose)))
            new.append((purpose, try await lab.connect(purpose, tls: lab.context(purpose, by: second))))
        }
        // The node's own certificate is replaced first, and then the old authority is removed.
        try replace(lab.files, own(second))
        #expect(try lab.tls.reload().isEmpty)
        try AttackLab.write(second.certificatePEM, lab.files.ca)
        let dropped = try lab.tls.reload()
        #expect(dropped.count == Purpose.ofCalls.count)
        #expect(dropped.allSatisfy { $0.reason.contains("none of the authorities") })
        #expect(lab.tls.status.droppedCount == dropped.count)
        for (_, connection) in old { try await ended(connection) }
        for (purpose, connection) in new { #expect(await echo(connection, purpose) == [1]) }
        await lab.stop()
    }

    @Test("A revoked caller is disconnected during its calls, for every purpose, and others are not")
    func revoked() async throws {
        let lab = try AttackLab(list: true)
        for purpose in Purpose.ofCalls {
            let bad = try lab.honest(purpose)
            let pair = try lab.files(bad)
            let tls = try TLSContext(certificate: pair.certificate, key: pair.key, ca: lab.files.ca)
            let victim = try await lab.connect(purpose, tls: tls)
            let bystander = try await lab.connect(purpose)
            #expect(await echo(victim, purpose) == [1])
            try AttackLab.write(Forge.list(of: lab.root, revoking: [bad]), lab.files.crl!)
            let dropped = try lab.tls.reload()
            #expect(dropped.count == 1)
            #expect(dropped.first?.reason.contains("revoked") == true)
            #expect(dropped.first?.principal.uri == AttackLab.identity(for: purpose))
            try await ended(victim)
            #expect(await echo(bystander, purpose) == [1])
            let again = await status { try await lab.connect(purpose, tls: tls) }
            #expect(again?.code == .unauthenticated)
            await bystander.close()
            try AttackLab.write(Forge.list(of: lab.root), lab.files.crl!)
            _ = try lab.tls.reload()
        }
        await lab.stop()
    }

    @Test("A node whose own certificate is revoked still accepts the new list, and reports it")
    func ownRevocation() async throws {
        let lab = try AttackLab(list: true)
        try replace(lab.files, own(lab.root))
        _ = try lab.tls.reload()
        let mine = try own(lab.root)
        try replace(lab.files, mine)
        try AttackLab.write(Forge.list(of: lab.root, revoking: [mine]), lab.files.crl!)
        _ = try lab.tls.reload()
        #expect(lab.tls.status.ownRevocation?.contains("revoked") == true)
        #expect(lab.tls.status.revokedCount == 1)
        // A node does not start with a revoked certificate.
        #expect(throws: RaftError.self) { try TLSContext(lab.files) }
        await lab.stop()
    }

    @Test("A client also disconnects from a server whose certificate was revoked")
    func revokedServer() async throws {
        let lab = try AttackLab(list: true)
        let server = try own(lab.root)
        try replace(lab.files, server)
        _ = try lab.tls.reload()
        let pair = try lab.files(lab.honest(.client))
        let list = lab.directory + "/client-crl.pem"
        try AttackLab.write(Forge.list(of: lab.root), list)
        let tls = try TLSContext(
            TLSFiles(certificate: pair.certificate, key: pair.key, ca: lab.files.ca, crl: list))
        let connection = try await lab.connect(.client, tls: tls)
        try AttackLab.write(Forge.list(of: lab.root, revoking: [server]), list)
        let dropped = try tls.reload()
        #expect(dropped.map(\.principal.uri) == ["raft://test/peer/1"])
        try await ended(connection)
        await lab.stop()
    }

    /// Connects with a certificate that expires soon. On a busy machine it may expire during the handshake; the next
    /// one is then valid for longer.
    private func connect(to lab: AttackLab, validSeconds: Int) async throws -> RPCConnection {
        // A certificate's times are rounded down to seconds.
        let earliestExpiry = ContinuousClock.now + .seconds(validSeconds - 1)
        let pair = try lab.files(Forge.leaf("URI:raft://test/client/brief", by: lab.root, notAfter: validSeconds))
        do {
            let tls = try TLSContext(certificate: pair.certificate, key: pair.key, ca: lab.files.ca)
            return try await lab.connect(.client, tls: tls)
        } catch {
            guard ContinuousClock.now >= earliestExpiry else { throw error }
            return try await connect(to: lab, validSeconds: validSeconds * 2)
        }
    }

    @Test("A connection ends when the certificate it was opened with expires")
    func expires() async throws {
        let lab = try AttackLab()
        let brief = try await connect(to: lab, validSeconds: 2)
        let long = try await lab.connect(.client)
        let loop = ThreadLoop(name: "certificates")
        let watcher = CertificateWatcher(
            lab.tls, on: loop, every: .milliseconds(20), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )
        watcher.start()
        try await ended(brief)
        #expect(await echo(long, .client) == [1])
        while lab.tls.status.droppedCount == 0 { try await Task.sleep(for: .milliseconds(5)) }
        #expect(lab.tls.status.droppedCount == 1)
        watcher.stop()
        loop.stop()
        await lab.stop()
    }

    @Test("The watcher reloads changed files by itself, and waits until certificate and key match")
    func watcher() async throws {
        let lab = try AttackLab(list: true)
        let loop = ThreadLoop(name: "certificates")
        let lines = Locked<[String]>([])
        let watcher = CertificateWatcher(
            lab.tls, on: loop, every: .milliseconds(20), logger: Logger(label: "test") { _ in LineLog(lines: lines) })
        let told = Locked<[Bool]>([])
        watcher.start { _, isUsed in told.withLock { $0.append(isUsed) } }
        let bad = try lab.honest(.client)
        let pair = try lab.files(bad)
        let victim = try await lab.connect(
            .client, tls: TLSContext(certificate: pair.certificate, key: pair.key, ca: lab.files.ca))
        try AttackLab.write(Forge.list(of: lab.root, revoking: [bad]), lab.files.crl!)
        try await ended(victim)
        // The line is logged after the reload.
        while !lines.withLock({ $0.contains { $0.contains("ended a connection of raft://test/client/alice") } }) {
            try await Task.sleep(for: .milliseconds(5))
        }
        // A certificate without its key is refused, reported once, and accepted once the key is there.
        let new = try own(lab.root)
        try AttackLab.write(new.chainPEM, lab.files.certificate)
        while lab.tls.status.lastFailure == nil { try await Task.sleep(for: .milliseconds(5)) }
        let before = lab.tls.certificate.fingerprint
        try AttackLab.write(new.keyPEM, lab.files.key)
        while lab.tls.certificate.fingerprint == before { try await Task.sleep(for: .milliseconds(5)) }
        #expect(lines.withLock { $0 }.count { $0.contains("kept the certificates in use") } == 1)
        // A requested reload happens at once and is answered.
        let asked: Int = try await withCheckedThrowingContinuation { reply in
            watcher.reload("a test asked") { result in
                switch result {
                case .success(let dropped): reply.resume(returning: dropped.count)
                case .failure(let error): reply.resume(throwing: error)
                }
            }
        }
        #expect(asked == 0)
        #expect(lines.withLock { $0 }.contains { $0.contains("(a test asked)") })
        // In order: the new list, the certificate without its key, both files, and the requested reload.
        #expect(told.withLock { $0 } == [true, false, true, true])
        watcher.stop()
        loop.stop()
        await lab.stop()
    }

    @Test("Constant reloads do not lose any call")
    func storm() async throws {
        let lab = try AttackLab(list: true)
        let connection = try await lab.connect(.client)
        let isOver = Locked(false)
        async let calls = {
            var count = 0
            while !isOver.withLock({ $0 }) {
                guard await echo(connection, .client) == [1] else { return -1 }
                count += 1
            }
            return count
        }()
        for round in 0..<50 {
            try replace(lab.files, own(lab.root))
            #expect(try lab.tls.reload().isEmpty)
            if round % 10 == 0 { #expect(try await lab.serves(.admin)) }
        }
        isOver.withLock { $0 = true }
        #expect(await calls > 0)
        #expect(lab.tls.status.reloadCount == 50)
        await lab.stop()
    }
}

/// Keeps the text of each log line.
private struct LineLog: LogHandler {
    let lines: Locked<[String]>
    var metadata: Logger.Metadata = [:]
    var logLevel = Logger.Level.trace
    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }
    func log(event: LogEvent) { lines.withLock { $0.append("\(event.message)") } }
}
