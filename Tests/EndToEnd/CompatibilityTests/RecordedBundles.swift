import Foundation
import TestSupport
import Testing

@testable import IntegrationTests
@testable import RaftAdminTool

/// The folder of `raft bundle create`. The ledger has variables that each machine must get.
enum RecordedBundles {
    static func record(_ archive: RecordedData.Archive) async throws {
        let directory = try TemporaryDirectory()
        // The certificates are valid for a hundred years, because later releases must start with them.
        try await directory.shell(
            """
            $RAFT bundle create --cluster prod --days 36500 --witness c --set RAFT_QUOTA=1GiB \
                a=127.0.0.1:7001@paris b=127.0.0.1:7002@berlin c=127.0.0.1:7003@rome
            """)
        let members = "1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003"
        let ledger = [
            "a": ["RAFT_ID": "1", "RAFT_ZONE": "paris", "RAFT_QUOTA": "1GiB", "RAFT_MEMBERS": members],
            "b": ["RAFT_ID": "2", "RAFT_ZONE": "berlin", "RAFT_ADVERTISE": "127.0.0.1:7002"],
            "c": ["RAFT_ID": "3", "RAFT_ZONE": "rome", "RAFT_WITNESS": "1"],
        ]
        try await archive.pack("prod", ledger, of: directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        let directory = try TemporaryDirectory()
        let ledger: [String: [String: String]] = try await archive.unpack(into: directory)
        let addresses = try Ports.forTest(3).map { "127.0.0.1:\($0)" }
        var nodes: [RunningProgram] = []
        defer { for node in nodes { node.signal(SIGKILL) } }
        for (name, address) in zip(["a", "b", "c"], addresses) {
            var variables = try await install(name, .bootstrap, in: directory)
            #expect(ledger[name]?.allSatisfy { variables[$0.key] == $0.value } == true, "\(variables)")
            variables = variables.mapValues { $0.hasPrefix("/") ? name + $0 : $0 }
            (variables["RAFT_LISTEN"], variables["RAFT_ADVERTISE"]) = (address, address)
            variables["RAFT_MEMBERS"] = zip(1..., addresses).map { "\($0)=\($1)" }.joined(separator: ",")
            nodes.append(try RaftProgram.start(["serve"], environment: variables, in: directory.path))
        }

        _ = try await install("operator", nil, in: directory)
        let file = directory.file("operator" + Installation.context)
        var context = try ClusterContext.load(file)
        #expect(context.endpoints == (1...3).map { "127.0.0.1:700\($0)" })
        context.endpoints = addresses
        try context.write(directory.file("context.json"))
        func expect(_ line: String, prints pattern: some RegexComponent) async throws {
            try await eventually("\(line) prints \(pattern)") {
                if let ended = nodes.first(where: { !$0.isRunning }) { throw Unexpected(ended.errors) }
                let words = line.split(separator: " ").map(String.init) + ["--context", "context.json", "-o", "json"]
                return try await RaftProgram.run(words, in: directory.path).text.contains(pattern)
            }
        }
        try await expect("put a 1", prints: /"revision":\d/)
        try await expect("member list", prints: /"id":3,[^}]*"witness":true,[^}]*"reachable":true/)

        // The recorded authority and plan also serve a further machine.
        try await directory.shell("$RAFT bundle add d=127.0.0.1:7004@oslo --folder prod")
        let added = try await install("d", .join, in: directory)
        #expect(added["RAFT_ID"] == "4" && added["RAFT_QUOTA"] == "1GiB")
    }

    /// Does what `raft bundle install` does, with the folder `name` as the root. Returns the variables of the first start.
    private static func install(_ name: String, _ start: Installation.FirstStart?, in directory: TemporaryDirectory)
        async throws -> [String: String]
    {
        try await directory.shell("mkdir -p \(name)/etc/raft \(name)/run/raft \(name)/var/lib/raft")
        let system = Installation(root: directory.file(name), service: FileOwner(user: geteuid(), group: getegid()))
        let bundle = try BundleFile.decode(PlainFile.text(directory.file("prod/\(name).bundle")), from: name)
        guard try system.install(bundle, start: start, replacing: false) != nil else { return [:] }
        let text = try PlainFile.text(system.root + "/etc/raft/raft.env") + PlainFile.text(system.firstStart)
        let file = EnvironmentFile(text)
        return text.split(separator: "\n").map { String($0.prefix { $0 != "=" }) }.reduce(into: [:]) {
            $0[$1] = file[$1]
        }
    }
}
