internal import Foundation
internal import Raft
internal import RaftKeyValueModel

@testable internal import RaftEtcd
@testable internal import RaftTransport

#if RAFT_FUZZER
    @testable internal import RaftCommandParts
#else
    @testable internal import RaftAdminTool
    @testable internal import RaftCommand
    @testable internal import RaftEtcdClient
#endif

/// The files that operators give to `raft`, and what an import reads from lines or from etcd.
enum CommandTargets {
    static let all: [Target] = [
        Target(name: "setup", readers: [identities, bundle, plan, environment]),
        Target(name: "import", readers: [line, range, watch, permission, message, endpoint]),
    ]

    // MARK: Setting up

    private static let identities = Reader(
        [Array(exampleRules.utf8), [0xFF, 0xFE] + exampleRules.utf8.flatMap { [$0, 0] }]
    ) { input in
        let text = SavedText.repairedText(input)
        for rule in try IdentityRules(text, of: IdentityFile("/etc/identities", cluster: "prod")).rules {
            let name = rule.pattern.replacing("*", with: "a")
            guard rule.matches(name), let principal = try? rule.principal(for: name) else { continue }
            require(principal.cluster == "prod", "\(rule) makes \(name) \(principal)")
        }
    }

    private static let exampleRules = """
        spiffe=spiffe://example.org/raft/1 role=peer name=1  # a comment
        spiffe=spiffe://example.org/app/* role=client name=*
        cn="an app" authority=ca role=client name=app
        dns=*.example.org authority-file=ca.pem role=client name=web-*
        authority-file=platform.pem issues=peer,rules
        """

    /// A bundle must not name other files, or add variables other than its settings.
    private static let bundle = Reader(
        texts: #"""
            {"format":1,"files":{"ca.pem":"a","node.pem":"b","node-key.pem":"c"},
            "settings":{"RAFT_ID":"1","RAFT_ZONE":"a b"},"members":"1=a:1"}
            """#
    ) { text in
        let bundle = try BundleFile.decode(text, from: "fuzz")
        require(bundle.files.keys.sorted() == bundle.names.sorted(), "a bundle has the files \(bundle.files.keys)")
        var file = EnvironmentFile()
        for (name, value) in bundle.settings ?? [:] { file[name] = value }
        require(file.text.utf8.count { $0 == 10 } == bundle.settings?.count ?? 0, "the settings become \(file.text)")
    }

    /// The file `cluster.json`. The target `flags` reads the variables that it gives to a machine.
    private static let plan = Reader(
        texts: #"""
            {"cluster":"prod","settings":{"RAFT_BACKUP_DIR":"/b"},
            "machines":[{"id":2,"name":"b","address":"b:1","isWitness":false},
            {"id":1,"name":"a","address":"a:1+[::1]:2","zone":"z","isWitness":true}]}
            """#
    ) { text in
        let plan = try JSONDecoder().decode(BundlePlan.self, from: Data(text.utf8))
        for machine in plan.machines {
            let names = plan.variables(of: machine).keys
            require(!machine.isWitness || !names.contains("RAFT_BACKUP_DIR"), "a witness gets \(names)")
            _ = machine.hosts
        }
        _ = try MembersArgument.parse(plan.members)
    }

    private static let environment = Reader(texts: "# RAFT_ID=\n#RAFT_ZONE=\nRAFT_ID = '1'\r\nRAFT_ZONE=a\n") { text in
        var file = EnvironmentFile(text)
        let id = file["RAFT_ID"]
        file["RAFT_ZONE"] = "b c"
        file = EnvironmentFile(file.text)
        require(file["RAFT_ID"] == id && file["RAFT_ZONE"] == "b c", "\(text) becomes \(file.text)")
    }

    // MARK: Importing

    private static let line = Reader(
        [KeyLines.Line(key: [1], value: [2, 3], hasLease: true, lease: 4)],
        decode: { try accepted(KeyLines.parse($0, number: 1)) },
        encode: { line in
            let entry = KeyValue(
                key: line.key, value: line.value, revision: 1, created: 1, version: 1, lease: line.lease)
            return Array(KeyLines.text(entry).utf8)
        })

    private static let range = Reader([[10, 4, 8, 1, 24, 9, 18, 8, 10, 1, 97, 24, 9, 42, 1, 98, 24, 1, 32, 2]]) {
        require(try EtcdRangeResponse(decoding: $0).entries.count <= $0.count / 2, "more entries than fields")
    }

    private static let watch = Reader([[10, 2, 24, 9, 50, 1, 120, 90, 9, 8, 1, 18, 5, 10, 1, 97, 24, 9]]) {
        require(try EtcdWatchUpdate(decoding: $0).events.count <= $0.count / 2, "more events than fields")
    }

    private static let permission = Reader([[8, 2, 18, 1, 97, 26, 1, 98]]) {
        require(try EtcdConnection.permission($0[...]).access != .denied, "etcd has no permission that denies")
    }

    private static let message = Reader(texts: "100%25 %C3%A9") { text in
        let decoded = PercentEncoding.decode(text)
        require(PercentEncoding.decode(PercentEncoding.encode(decoded)) == decoded, "\(decoded) changes")
    }

    private static let endpoint = Reader(texts: "https://a.example:2379/", "[::1]:2379") { text in
        let endpoint = try EtcdEndpoint(text, isEncrypted: false)
        require((try? EtcdEndpoint(endpoint.address, isEncrypted: endpoint.isEncrypted)) == endpoint, "\(text) changes")
    }
}
