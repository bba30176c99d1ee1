import Foundation
import RaftProcess
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftAdminTool

@Suite("Bundles")
struct BundleTests {
    private let directory: TemporaryDirectory
    private let folder: BundleFolder
    private let system: Installation

    init() throws {
        directory = try TemporaryDirectory(isInMemory: true)
        folder = BundleFolder(path: directory.file("prod"))
        system = Installation(root: directory.path, service: FileOwner(user: geteuid(), group: getegid()))
        for name in ["etc/raft", "run", "srv", "var/lib/raft"] {
            try FileManager.default.createDirectory(atPath: directory.file(name), withIntermediateDirectories: true)
        }
        let plan = try BundlePlan(
            cluster: "prod", machines: ["a=10.0.0.1@new york", "b=b.example:8001", "c=[::1]@rome"], witnesses: ["c"],
            settings: ["RAFT_BACKUP=/var/lib/raft/backups"])
        try folder.create(plan, days: 1)
    }

    private func text(_ name: String) throws -> String { try PlainFile.text(directory.file(name)) }
    private func write(_ name: String, _ text: String) throws {
        try PlainFile.replace(directory.file(name), with: text, mode: 0o600)
    }
    private func bundle(_ name: String) throws -> BundleFile { try .decode(text("prod/\(name).bundle"), from: name) }

    private func install(_ name: String, _ start: Installation.FirstStart? = nil, replacing: Bool = false) throws {
        _ = try system.install(bundle(name), start: start, replacing: replacing)
    }

    private func variables() throws -> EnvironmentFile { EnvironmentFile(try text("etc/raft/raft.env")) }

    private func installed(_ pair: String, _ ca: String, rules cluster: String? = nil) throws -> TLSContext {
        let etc = directory.file("etc/raft/")
        var files = TLSFiles(certificate: "\(etc)\(pair).pem", key: "\(etc)\(pair)-key.pem", ca: "\(etc)\(ca).pem")
        files.identities = cluster.map { IdentityFile(etc + "identities.txt", cluster: $0) }
        return try TLSContext(files)
    }

    private func refusal(_ body: () throws -> Void) -> String {
        #expect(throws: Failure.self, performing: body)?.message ?? ""
    }

    @Test("A node gets its certificate and settings, and only its first start may bootstrap")
    func node() throws {
        try write("etc/raft/raft.env", "#RAFT_ID=7\nRAFT_DATA=/srv/data\nRAFT_BOOTSTRAP=1\n")
        try install("a", .bootstrap)
        let settings = try text("etc/raft/raft.env")
        #expect(settings.hasPrefix("RAFT_ID=1\nRAFT_DATA=/srv/data\n#RAFT_BOOTSTRAP=1\n"))
        #expect(settings.contains("RAFT_ZONE='new york'\n") && !settings.contains("RAFT_MEMBERS"))
        #expect(
            try text("run/raft-first-start")
                == "RAFT_BOOTSTRAP=1\nRAFT_MEMBERS='1=10.0.0.1:7001,2=b.example:8001,3=[::1]:7001'\n")
        let etc = directory.file("etc/raft/")
        let tls = try TLSContext(TLSFiles(certificate: etc + "node.pem", key: etc + "node-key.pem", ca: etc + "ca.pem"))
        #expect(tls.principal.uri == "raft://prod/peer/1")
        #expect(try CertificateInfo.inspect(etc + "node.pem").ips == ["10.0.0.1"])
        #expect(FileManager.default.fileExists(atPath: directory.file("var/lib/raft/backups")))
    }

    @Test("A host of actors gets the package's unit with its program, and the list of hosts only for its first start")
    func host() throws {
        let shop = BundleFolder(path: directory.file("shop"))
        try shop.create(BundlePlan(cluster: "shop", machines: ["a=a:1", "b=b:1"], program: "/opt/Shop"), days: 1)
        #expect(try shop.add("c=c:1", id: nil, isWitness: false, days: 1).isHost)
        let added = try BundleFile.decode(text("shop/c.bundle"), from: "c")
        #expect(added.format == 2)
        #expect(refusal { _ = try system.install(added, start: .bootstrap, replacing: false) }.contains("use --join"))
        _ = try system.install(added, start: .join, replacing: false)
        #expect(try text("run/raft-first-start") == "RAFT_JOIN=1\nRAFT_MEMBERS=1=a:1,2=b:1,3=c:1\n")
        let variables = EnvironmentFile(try text("etc/raft/raft.env"))
        #expect(try ServePlan(.host, SettingValues { variables[$0] }).process.hosts == [3: "c:1"])
        func lines(_ unit: String) -> Set<Substring> { Set(unit.split(separator: "\n").filter { !$0.hasPrefix("#") }) }
        let packaged = Repository.file(".ci/packaging/raft.service").path
        let (own, usual) = (try lines(text("etc/systemd/system/raft.service")), try lines(PlainFile.text(packaged)))
        #expect(own.contains("ExecStart=/opt/Shop serve"))
        let differing = Set(own.symmetricDifference(usual).map { $0.prefix { $0 != "=" } })
        #expect(
            differing == [
                "Description", "Documentation", "ExecStart", "LimitMEMLOCK", "RestartSec", "StartLimitIntervalSec",
            ])
    }

    @Test("The program of a state machine gets a unit, and joins and has witnesses as the server does")
    func nodeProgram() throws {
        let votes = BundleFolder(path: directory.file("votes"))
        try votes.create(
            BundlePlan(cluster: "votes", machines: ["a=a:1", "b=b:1"], nodeProgram: "/opt/Votes"), days: 1)
        #expect(try !votes.add("c=c:1@rome", id: nil, isWitness: true, days: 1).isHost)
        let added = try BundleFile.decode(text("votes/c.bundle"), from: "c")
        #expect(added.format == 3)
        _ = try system.install(added, start: .join, replacing: false)
        #expect(try text("run/raft-first-start") == "RAFT_JOIN=1\n")
        #expect(try text("etc/systemd/system/raft.service").contains("ExecStart=/opt/Votes serve\n"))
        let variables = EnvironmentFile(try text("etc/raft/raft.env"))
        #expect(SettingValues.misspelled(variables.names, for: .program) == [])
        let node = try ServePlan(.program, SettingValues { variables[$0] }).process.node
        #expect(node.zone == "rome" && node.environment.isWitness)
        let message = refusal {
            _ = try BundlePlan(cluster: "v", machines: ["a=a"], settings: ["RAFT_QUOTA=1GiB"], nodeProgram: "/opt/V")
        }
        #expect(message.contains("not a setting"))
    }

    @Test("The bundles of actors refuse what a host or its unit cannot do")
    func hostRefusals() {
        for (program, witnesses, settings, part) in [
            ("Shop", [], [], "absolute path"), ("/root/Shop", [], [], "outside /home"), ("/opt/a b", [], [], "letters"),
            ("/opt/Shop", ["b"], [], "no witnesses"), ("/opt/Shop", [], ["RAFT_QUOTA=1GiB"], "not a setting"),
        ] {
            let message = refusal {
                _ = try BundlePlan(
                    cluster: "shop", machines: ["a=a", "b=b"], witnesses: witnesses, settings: settings,
                    program: program)
            }
            #expect(message.contains(part), "\(message)")
        }
    }

    @Test(
        "A bundle refuses a path that its unit hides, empties or makes read-only",
        arguments: [
            ("RAFT_DATA=/var/tmp/raft", "every restart"), ("RAFT_DATA=/srv/..//tmp/raft", "every restart"),
            ("RAFT_DATA=/var/run/raft/data", "every restart"), ("RAFT_DATA=/dev/shm/raft", "a reboot"),
            ("RAFT_DATA=data", "absolute"), ("RAFT_BACKUP=/home/raft", "cannot see /home"),
            ("RAFT_AUDIT=/etc/raft/audit", "read-only"), ("RAFT_HEALTH=/run/shop/health", "/run/raft"),
            ("RAFT_CRL=/root/crl.pem", "cannot see /root"), ("RAFT_BACKUP_ENCRYPT=/root/bin/age -e", "cannot see"),
        ])
    func sandbox(setting: String, part: String) {
        for (host, node) in [(nil, nil), ("/opt/Shop", nil), (nil, "/opt/Votes")] as [(String?, String?)] {
            let message = refusal {
                _ = try BundlePlan(
                    cluster: "c", machines: ["a=a"], settings: [setting], program: host, nodeProgram: node)
            }
            #expect(message.contains(part), "\(message)")
        }
    }

    @Test("An installation follows links, asks for a folder on another disk, and creates those in /var/lib/raft")
    func folders() throws {
        let files = FileManager.default
        let settings = ["RAFT_DATA=/srv/link/data", "RAFT_BACKUP=/usr/local/b", "RAFT_AUDIT=/var/lib/raft/a/b/audit"]
        _ = try folder.update(settings: settings, renewingFor: nil)
        try files.createDirectory(atPath: directory.file("var/tmp"), withIntermediateDirectories: true)
        try files.createSymbolicLink(atPath: directory.file("srv/link"), withDestinationPath: "../var/tmp")
        #expect(refusal { try install("a", .bootstrap) }.contains("every restart"))
        try files.removeItem(atPath: directory.file("srv/link"))
        #expect(refusal { try install("a", .bootstrap) }.contains("install -d -o raft -g raft /usr/local/b`"))
        #expect(!files.fileExists(atPath: system.firstStart))

        try files.createDirectory(atPath: directory.file("usr/local/b"), withIntermediateDirectories: true)
        var stranger = system
        stranger.service = FileOwner(user: geteuid() + 1, group: getegid())
        chmod(directory.file("srv"), 0o755)
        let message = refusal { _ = try stranger.install(bundle("a"), start: .bootstrap, replacing: false) }
        #expect(message.contains("install -d -o raft -g raft /srv/link`"), "\(message)")
        try install("a", .bootstrap)
        #expect(files.fileExists(atPath: directory.file("var/lib/raft/a/b")))

        // A disk that is away must not hold up new certificates.
        try files.removeItem(atPath: directory.file("usr/local/b"))
        try install("a", replacing: true)
    }

    @Test("The unit lets its user write on any disk, and a new unit asks for a restart")
    func newUnit() throws {
        let votes = BundleFolder(path: directory.file("votes"))
        try votes.create(BundlePlan(cluster: "votes", machines: ["a=a:1"], nodeProgram: "/opt/Votes"), days: 1)
        var bundle = try BundleFile.decode(text("votes/a.bundle"), from: "a")
        _ = try system.install(bundle, start: nil, replacing: false)
        #expect(try text("etc/systemd/system/raft.service").contains("ProtectSystem=full\n"))
        #expect(try system.install(bundle, start: nil, replacing: true)?.hasNewSettings == false)
        bundle.program = "/opt/Votes-2"
        #expect(try system.install(bundle, start: nil, replacing: true)?.hasNewSettings == true)
    }

    @Test("A second installation keeps corrections, and another node's bundle needs --replace")
    func repeated() throws {
        try install("c", .bootstrap)
        let corrected = try text("etc/raft/raft.env") + "RAFT_LISTEN=[::1]:7001\n"
        #expect(corrected.contains("RAFT_WITNESS=1") && !corrected.contains("RAFT_BACKUP"))
        try write("etc/raft/raft.env", corrected)
        try write("etc/raft/node.pem", "renewed")
        try install("c", .bootstrap)
        #expect(refusal { try install("b") }.contains("is for node 3"))
        #expect(try [text("etc/raft/raft.env"), text("etc/raft/node.pem")] == [corrected, "renewed"])
        try install("b", replacing: true)
        let variables = EnvironmentFile(try text("etc/raft/raft.env"))
        #expect(variables["RAFT_LISTEN"] == "0.0.0.0:8001" && variables["RAFT_WITNESS"] == nil)
    }

    @Test("An installation for a restore withdraws the permission that a failed first start has left")
    func withdrawn() throws {
        try install("a", .bootstrap)
        try install("a")
        #expect(!FileManager.default.fileExists(atPath: system.firstStart))
    }

    @Test("A witness gets no keys of the backups' storage", arguments: ["AWS_SECRET_ACCESS_KEY", "RCLONE_CONFIG_PASS"])
    func witness(name: String) throws {
        let plan = try BundlePlan(cluster: "x", machines: ["a=h", "w=i"], witnesses: ["w"], settings: [name + "=1"])
        #expect(plan.machines.map { plan.variables(of: $0)[name] } == ["1", nil])
    }

    @Test("A machine that has lost its data can join, but not bootstrap")
    func lostData() throws {
        try write("var/lib/raft/data.started", "")
        #expect(refusal { try install("a", .bootstrap, replacing: true) }.contains("it had data"))
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory.file("etc/raft")).isEmpty)
        try install("a", .join)
        #expect(try text("run/raft-first-start") == "RAFT_JOIN=1\n")
    }

    @Test("An added machine gets the next id and a place in the operator's context, and cannot bootstrap")
    func added() throws {
        #expect(try folder.add("d=10.0.0.4", id: nil, isWitness: false, days: 1).machine.id == 4)
        #expect(refusal { try install("d", .bootstrap) }.contains("use --join"))
        try install("operator")
        let context = try ClusterContext.load(directory.file("etc/raft"))
        #expect(context.endpoints.last == "10.0.0.4:7001")
        #expect(try CertificateInfo.inspect(#require(context.admin).certificate).uris == ["raft://prod/admin/ops"])
    }

    @Test("A folder whose files were saved as UTF-16 gives the same bundles")
    func savedOnWindows() throws {
        try write("prod/identities.txt", "authority-file=ca.pem issues=peer,admin,client\n")
        _ = try folder.update(settings: [], renewingFor: nil)
        let before = try bundle("a")
        for name in ["cluster.json", "context.json", "identities.txt", "ca.pem"] {
            let saved = try #require(("\u{FEFF}" + text("prod/" + name)).data(using: .utf16LittleEndian))
            try saved.write(to: URL(fileURLWithPath: folder.file(name)))
        }
        _ = try folder.update(settings: [], renewingFor: nil)
        #expect(try bundle("a") == before)
    }

    @Test("A mistake in cluster.json is named with its place, and an unreadable list makes no bundle")
    func mistakesInFiles() throws {
        let plan = try text("prod/cluster.json")
        func problem() -> String { refusal { _ = try folder.update(settings: [], renewingFor: nil) } }
        try write("prod/cluster.json", plan.replacing("\"address\"", with: "\"adress\""))
        #expect(problem().contains("\"machines.0.address\" is missing"))
        try write("prod/cluster.json", "{\n\"cluster\": \"prod\"\n\"machines\": []\n}")
        #expect(problem().contains("near line 3"))
        try write("prod/cluster.json", plan)
        try write("prod/ca.pem", text("prod/ca.pem") + "-----BEGIN CRL-----\nAAAA\n-----END CRL-----\n")
        #expect(problem().contains("1 cannot be read"))
    }

    private func revoke(_ arguments: String...) async throws {
        let files = [
            "--ca", folder.file("ca.pem"), "--ca-key", folder.file("ca-key.pem"), "--crl", folder.file("crl.pem"),
        ]
        try await CertRevoke.parse(arguments + files).writeOnly()
    }

    @Test("Bundles get each revocation, and an installed node takes it without losing its own changes")
    func revocations() async throws {
        try install("a", .bootstrap)
        try write("etc/raft/raft.env", try text("etc/raft/raft.env") + "RAFT_QUOTA=1GiB\n")
        try await revoke("--name", "metrics/prometheus", "--serial", "0A:1b")
        #expect(try RevocationSummary.inspect(folder.file("crl.pem"))[0].serials.contains("0a1b"))
        _ = try folder.add("d=10.0.0.4", id: nil, isWitness: false, days: 1)
        #expect(try ["a", "d"].allSatisfy { try bundle($0).trust().lists == text("prod/crl.pem") })
        try install("a")
        let etc = directory.file("etc/raft/")
        let tls = try TLSContext(TLSFiles(certificate: etc + "node.pem", key: etc + "node-key.pem", ca: etc + "ca.pem"))
        #expect(try tls.status.revokedCount == 2 && text("etc/raft/raft.env").contains("RAFT_QUOTA"))
    }

    @Test("An update writes the folder's certificates, rules and settings into every bundle")
    func update() async throws {
        let before = try bundle("a")
        try await revoke("--name", "peer/1")
        #expect(refusal { _ = try folder.update(settings: [], renewingFor: nil) }.contains("--renew"))
        try write("prod/identities.txt", "# none yet\n")
        _ = try folder.update(settings: ["RAFT_QUOTA=1GiB", "RAFT_BACKUP="], renewingFor: 400)
        let after = try bundle("a")
        #expect(
            try after.files["node.pem"] == text("prod/peer-1.pem")
                && after.files["node.pem"] != before.files["node.pem"])
        #expect(after.members == before.members && after.files["identities.txt"] != nil)
        #expect(after.settings?["RAFT_QUOTA"] == "1GiB" && after.settings?["RAFT_BACKUP"] == nil)
        #expect(try bundle("operator").files["admin-ops.pem"] == text("prod/admin-ops.pem"))

        let current = try CertificateInfo.inspect(folder.file("peer-2.pem")).serial
        try await revoke(folder.file("peer-2.pem"), "--earlier")
        let serials = try RevocationSummary.inspect(folder.file("crl.pem"))[0].serials
        #expect(serials.count == 2 && !serials.contains(current))
    }

    @Test("A certificate is not installed if its own bundle or the installed lists revoke it")
    func revokedCertificate() async throws {
        let stale = try bundle("a")
        try await revoke("--name", "peer/1", "--name", "admin/ops")
        for name in ["a", "operator"] { #expect(refusal { try install(name, replacing: true) }.contains("is revoked")) }
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory.file("etc/raft")).isEmpty)
        _ = try folder.update(settings: [], renewingFor: 1)
        try install("a")
        #expect(refusal { _ = try system.install(stale, start: nil, replacing: true) }.contains("is revoked"))
    }

    @Test(
        "A changed address reaches the context and the bundles, and the certificate at its renewal",
        arguments: [false, true])
    func changedAddress(renewsLater: Bool) throws {
        try write("prod/cluster.json", try text("prod/cluster.json").replacing("10.0.0.1", with: "10.0.0.9"))
        var warnings: [String] = []
        if renewsLater { _ = try folder.update(settings: [], renewingFor: nil) { warnings.append($0) } }
        _ = try folder.update(settings: [], renewingFor: 1) { warnings.append($0) }
        #expect(warnings.count == (renewsLater ? 1 : 0))
        #expect(try CertificateInfo.inspect(folder.file("peer-1.pem")).ips == ["10.0.0.9"])
        #expect(try ClusterContext.load(folder.path).endpoints == ["10.0.0.9:7001", "b.example:8001", "[::1]:7001"])
        #expect(try bundle("b").members == "1=10.0.0.9:7001,2=b.example:8001,3=[::1]:7001")
    }

    @Test("An address is free only once its machine is removed")
    func takenAddress() throws {
        for machine in ["d=10.0.0.1", "d=d:1+B.example:8001"] {
            #expect(refusal { _ = try folder.add(machine, id: nil, isWitness: false, days: 1) }.contains("both have"))
        }
        _ = try folder.remove("a")
        _ = try folder.add("d=10.0.0.1", id: nil, isWitness: false, days: 1)
    }

    @Test("A removed machine leaves the context, stays revocable, and its id is not used again")
    func removal() async throws {
        #expect(try folder.remove("c").machine.id == 3)
        #expect(try ClusterContext.load(folder.path).endpoints == ["10.0.0.1:7001", "b.example:8001"])
        #expect(!FileManager.default.fileExists(atPath: folder.file("c.bundle")))
        try await revoke("--name", "peer/3")
        #expect(try folder.add("c=10.0.0.4", id: nil, isWitness: false, days: 1).machine.id == 4)
    }

    @Test("Members at a private address listen only there, unless the machine is behind NAT")
    func privateListener() throws {
        let plan = try BundlePlan(
            cluster: "x", machines: ["a=a.example:7001+10.0.0.1:7002", "b=b:7001+b:7002", "c=c:7001+10.0.0.3:7001"])
        #expect(
            plan.machines.map(\.listeners) == [
                ["0.0.0.0:7001", "10.0.0.1:7002"], ["0.0.0.0:7001", "0.0.0.0:7002"], ["c:7001", "10.0.0.3:7001"],
            ])
        try BundleFolder(path: directory.file("x")).create(plan, days: 1)
        for (local, expected) in [("10.0.0.1", "10.0.0.1:7002"), ("172.17.0.2", "0.0.0.0:7002")] {
            var system = system
            system.lacksAddress = { $0 != local }
            let node = try system.install(.decode(text("x/a.bundle"), from: "a"), start: nil, replacing: true)
            #expect(try variables()["RAFT_PEER_LISTEN"] == expected && node?.notes.isEmpty == (local == "10.0.0.1"))
        }
        #expect(!Installation.lacks(address: "127.0.0.1") && !Installation.lacks(address: "a.example"))
    }

    @Test("--replace removes the variables and authorities that the folder has dropped, but no revocation")
    func dropped() async throws {
        let (own, other) = (try text("prod/ca.pem"), try CertificateAuthority(name: "other").certificatePEM())
        try write("prod/ca.pem", own + other)
        try write("prod/identities.txt", "# none yet\n")
        _ = try folder.update(settings: ["RAFT_DATA=/srv/data"], renewingFor: nil)
        try install("a")
        try write("etc/raft/raft.env", try text("etc/raft/raft.env") + "RAFT_QUOTA=1GiB\n")
        try await revoke("--name", "metrics/prometheus")
        try install("a")

        try write("prod/ca.pem", own)
        for name in ["identities.txt", "crl.pem"] { try FileManager.default.removeItem(atPath: folder.file(name)) }
        _ = try folder.update(settings: ["RAFT_BACKUP=", "RAFT_DATA="], renewingFor: nil)
        try install("a")
        try install("operator", replacing: true)
        #expect(try text("etc/raft/ca.pem").contains(other) && variables()["RAFT_BACKUP"] != nil)
        let node = try #require(try system.install(bundle("a"), start: nil, replacing: true))
        #expect(node.hasNewSettings && node.notes.count == 1 && node.notes[0].hasSuffix("lacks: RAFT_QUOTA"))
        let names = ["RAFT_BACKUP", "RAFT_IDENTITIES", "RAFT_QUOTA", "RAFT_DATA"]
        #expect(try names.map { try variables()[$0] } == [nil, nil, "1GiB", "/srv/data"])
        let trusted = try text("etc/raft/ca.pem")
        #expect(try !trusted.contains(other) && installed("node", "ca").status.revokedCount == 1)
        #expect(try system.install(bundle("a"), start: nil, replacing: true)?.hasNewSettings == false)
        #expect(try text("etc/raft/ca.pem") == trusted)
    }

    @Test("--replace keeps a data directory that is in use, whatever the folder says")
    func usedData() throws {
        _ = try folder.update(settings: ["RAFT_DATA=/srv/data"], renewingFor: nil)
        try install("a")
        try write("etc/raft/raft.env", try text("etc/raft/raft.env").replacing("/srv/data", with: "/var/lib/raft/new"))
        var generator = SystemRandomNumberGenerator()
        try DataDirectory.open(
            directory.file("var/lib/raft/new"), cluster: "prod", node: 1, mode: .create, fileSystem: POSIXFileSystem(),
            using: &generator
        ).close()
        try install("a", replacing: true)
        #expect(try variables()["RAFT_DATA"] == "/var/lib/raft/new")
    }

    @Test("Revocations at the same time, and those of joined files, all stay in the list")
    func noneIsLost() async throws {
        try await revoke("--serial", "01")
        let first = try text("prod/crl.pem")
        try FileManager.default.removeItem(atPath: folder.file("crl.pem"))
        try await revoke("--serial", "02")
        try write("prod/crl.pem", try text("prod/crl.pem") + first)
        let authority = try CertificateAuthority(certificate: folder.file("ca.pem"), key: folder.file("ca-key.pem"))
        let file = folder.file("crl.pem")
        DispatchQueue.concurrentPerform(iterations: 20) {
            _ = try? authority.revoke([], serials: ["\(10 + $0)"], in: file, validity: .seconds(60))
        }
        #expect(try RevocationSummary.inspect(file).map(\.serials.count) == [22])
    }

    @Test("Lists and authorities in any order in the folder's CA file reach every bundle, and the folder's context")
    func appendedLists() async throws {
        try await revoke("--name", "metrics/prometheus")
        #expect(try ClusterContext.load(folder.path).tls(.admin).context.status.revokedCount == 1)
        let (lists, other) = (try text("prod/crl.pem"), try CertificateAuthority(name: "other").certificatePEM())
        let own = try text("prod/ca.pem")
        try write("prod/ca.pem", own + lists + other)
        try FileManager.default.removeItem(atPath: folder.file("crl.pem"))
        _ = try folder.update(settings: [], renewingFor: nil)
        for name in ["a", "operator"] { #expect(try bundle(name).trust() == (own + other, lists)) }
    }

    @Test("A revocation fails if it leaves a certificate of the authority that is being replaced")
    func otherAuthority() async throws {
        let (old, oldKey) = (folder.file("old-ca.pem"), folder.file("old-ca-key.pem"))
        let serial = try CertificateInfo.inspect(folder.file("client-app.pem")).serial
        try FileManager.default.moveItem(atPath: folder.file("ca.pem"), toPath: old)
        try FileManager.default.moveItem(atPath: folder.file("ca-key.pem"), toPath: oldKey)
        try CertificateAuthority(name: "two").write(certificate: folder.file("ca.pem"), key: folder.file("ca-key.pem"))
        try write("prod/ca.pem", try text("prod/ca.pem") + text("prod/old-ca.pem"))
        _ = try folder.update(settings: [], renewingFor: 1)
        for arguments in [["--name", "client/app"], ["--serial", serial]] {
            let failure = await #expect(throws: Failure.self) { try await revoke(arguments[0], arguments[1]) }
            #expect(failure?.message.contains("\(serial).pem stays valid") == true)
        }
        try await CertRevoke.parse([
            "--serial", serial, "--ca", old, "--ca-key", oldKey, "--crl", folder.file("crl.pem"),
        ]).writeOnly()
        try await revoke("--name", "client/app")
    }

    @Test("Bundles get certificates of a new authority only when the members would not shut out the old one")
    func newAuthority() throws {
        let (old, before) = (try text("prod/ca.pem"), try text("prod/a.bundle"))
        for name in ["ca.pem", "ca-key.pem"] { try FileManager.default.removeItem(atPath: folder.file(name)) }
        try CertificateAuthority(name: "two").write(certificate: folder.file("ca.pem"), key: folder.file("ca-key.pem"))
        try write("prod/ca.pem", try text("prod/ca.pem") + old)
        try write("prod/identities.txt", "# no scopes\n")
        for days in [1, nil] {
            #expect(refusal { _ = try folder.update(settings: [], renewingFor: days) }.contains("both authorities"))
        }
        #expect(try text("prod/a.bundle") == before)
        try write("prod/identities.txt", "authority-file=ca.pem issues=peer,admin,client,metrics\n")
        _ = try folder.update(settings: [], renewingFor: nil)
        #expect(try bundle("a").files["node.pem"] == text("prod/peer-1.pem"))
    }

    @Test("A running node does not get a new authority together with its first rules")
    func firstRules() throws {
        try install("a", .bootstrap)
        let before = try text("etc/raft/ca.pem")
        try write("prod/ca.pem", try text("prod/ca.pem") + CertificateAuthority(name: "shop").certificatePEM())
        try write("prod/identities.txt", "cn=shop authority=shop role=client name=shop\n")
        _ = try folder.update(settings: [], renewingFor: nil)
        try FileManager.default.createDirectory(atPath: directory.file("run/raft"), withIntermediateDirectories: true)
        #expect(refusal { try install("a", replacing: true) }.contains("systemctl stop raft"))
        #expect(try text("etc/raft/ca.pem") == before)
        try FileManager.default.removeItem(atPath: directory.file("run/raft"))
        try install("a", replacing: true)
        #expect(try text("etc/raft/ca.pem") != before)
    }

    @Test("Members with their own authority get a second pair, their revocations, and the files of the rules")
    func membersAuthority() async throws {
        let shop = BundleFolder(path: directory.file("shop"))
        try shop.create(BundlePlan(cluster: "shop", machines: ["a=a:1+a:2"]), days: 1)
        let (ca, key) = (shop.file("members.pem"), shop.file("members-key.pem"))
        try CertificateAuthority(name: "members").write(certificate: ca, key: key)
        try write("shop/apps.pem", try CertificateAuthority(name: "apps").certificatePEM())
        try write(
            "shop/identities.txt",
            """
            authority-file=ca.pem issues=peer,admin,client
            authority-file=members.pem issues=peer
            authority-file=apps.pem issues=client
            """)
        _ = try shop.update(settings: [], renewingFor: nil)
        #expect(refusal { _ = try shop.add("b=b:1", id: nil, isWitness: false, days: 1) }.contains("b:1+HOST:PORT"))
        _ = try shop.add("b=b:1+b:2", id: nil, isWitness: false, days: 1)
        let first = try text("shop/member-2.pem")
        _ = try shop.update(settings: [], renewingFor: 2)
        try await CertRevoke.parse([
            "--name", "peer/2", "--earlier", "--ca", ca, "--ca-key", key, "--crl", shop.file("crl.pem"),
        ]).writeOnly()

        _ = try system.install(.decode(text("shop/b.bundle"), from: "b"), start: .join, replacing: false)
        #expect(try variables()["RAFT_PEER_CA"] == "/etc/raft/members.pem" && text("etc/raft/member.pem") != first)
        let tls = try installed("member", "members", rules: "shop")
        #expect(tls.principal.uri == "raft://shop/peer/2" && tls.status.revokedCount == 1)
        #expect(throws: RaftError.self) { try installed("node", "members") }
        _ = try shop.remove("b")
        #expect(!FileManager.default.fileExists(atPath: shop.file("member-2-key.pem")))

        for name in ["ca-key.pem", "../apps.pem"] {
            try write("shop/identities.txt", "authority-file=\(name) issues=peer\n")
            #expect(refusal { _ = try shop.rules("shop") }.contains("cannot carry"))
        }
    }

    @Test("A renewal names the serial of each certificate that it cannot keep")
    func unkept() throws {
        try write("prod/replaced", "a file in the way")
        let serial = try CertificateInfo.inspect(folder.file("peer-1.pem")).serial
        var warnings: [String] = []
        _ = try folder.update(settings: [], renewingFor: 1) { warnings.append($0) }
        #expect(warnings.count == 6 && warnings[0].hasSuffix(serial))
    }

    @Test("Mistakes are refused before anything is written")
    func mistakes() throws {
        for machines in [["a"], ["../a=h"], ["operator=h"], ["a=h@"], ["a=h", "a=i"], ["a=h", "b=h:7001"]] {
            #expect(throws: Failure.self) { try BundlePlan(cluster: "x", machines: machines) }
        }
        for setting in ["RAFT_QOUTA=1GiB", "RAFT_QUOTA=much", "RAFT_BOOTSTRAP=1", "A=1\nB=2"] {
            #expect(throws: Failure.self) { try BundlePlan(cluster: "x", machines: ["a=h"], settings: [setting]) }
        }
        #expect(refusal { try folder.create(BundlePlan(cluster: "x", machines: ["a=h"]), days: 1) }.contains("exists"))
        let whole = try text("prod/a.bundle")
        for damaged in [String(whole.dropLast(9)), whole.replacing("\"node.pem", with: "\"../node.pem")] {
            #expect(throws: Failure.self) { try BundleFile.decode(damaged, from: "a") }
        }
    }

    @Test("The installed context is the default, except beside a development cluster")
    func defaultContext() {
        #expect(ClusterContext.defaultPath { $0.hasPrefix("/etc") } == "/etc/raft/context.json")
        #expect(ClusterContext.defaultPath { _ in true } == "./raft-dev/context.json")
    }
}
