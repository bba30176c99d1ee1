import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// What the commands that scripts use print for the recorded server, and for a service of actors.
///
/// The transcripts stand beside the archives. A later version runs the lines of each transcript, so the lists here may
/// change. A line that begins with `~` is compared by its shape. If the changelog names a change of an output, the
/// transcript has the new one.
enum RecordedOutputs {
    private static let serverScript = #"""
        raft snapshot inspect backup
        raft snapshot inspect backup -o json
        raft log verify --data stopped
        raft log verify --data stopped -o json
        raft log dump --data stopped | tail -n 3
        raft log dump --data stopped -o json | tail -n 3
        ~raft cert inspect client-app.pem -o json
        raft cert verify client-app.pem --ca ca.pem --cluster test >/dev/null
        raft cert verify client-app.pem --ca ca.pem --cluster other >/dev/null
        raft get own/changed
        raft get own/changed -o json
        raft get own/absent
        raft get own/absent -o json
        raft get forbidden
        raft range own/le
        raft range own/le -o json
        raft range own/le --limit 1 -o json
        raft kv export own/c
        ~raft put own/new 1
        ~raft put own/new 2 --previous -o json
        ~raft cas own/new 3 --expect 2
        ~raft cas own/new 3 --expect 2
        ~raft cas own/new 4 --expect 3 -o json
        ~raft watch own/new --limit 1 --from "$(raft put own/new 5 -o json | sed 's/.*"revision":\([0-9]*\).*/\1/')"
        ~raft watch own/new --limit 1 --from "$(raft put own/new 6 -o json | sed 's/.*"revision":\([0-9]*\).*/\1/')" -o json
        ~raft txn 'if absent own/other' 'then put own/other 1' 'then get own/new'
        ~raft txn 'if absent own/other' 'else put own/other 2' 'else get own/new' -o json
        ~raft delete own/new
        ~raft delete own/other --previous -o json
        raft delete own/new
        raft put own/new
        raft lease grant 1h --id 99
        raft lease grant 1h --id 98 -o json
        ~raft lease show 4711 -o json
        ~raft lease list -o json
        ~raft lease revoke 99
        raft lease revoke 99
        raft auth list
        raft auth list -o json
        ~raft session list -o json
        ~raft status | grep ROLE
        ~raft status -o json
        ~raft member list | grep ADDRESS
        ~raft member list -o json
        ~raft member may-stop 3 -o json
        raft member remove 9
        ~raft leader show -o json
        ~raft cluster version | head -n 1
        ~raft cluster version -o json
        ~raft snapshot trigger -o json
        ~raft snapshot save saved -o json
        """#

    private static let appointment =
        #"{"appointment":{"start":"2027-01-31T09:30:00Z","length":"1h30m","fee":12.5,"link":"https://example.org"}}"#

    private static let actorScript = """
        diary actor list
        diary actor list -o json
        diary actor list day
        diary actor list day -o json
        diary actor send day monday appointments
        diary actor send day monday appointments -o json
        diary actor show day monday
        diary actor show day monday -o json
        diary actor show day never
        ~diary actor show day friday -o json
        diary actor export day | sort
        diary actor send day tuesday add '\(appointment)'
        diary actor send day tuesday add '\(appointment)' --key 1 -o json
        diary actor send day tuesday add '{}'
        diary actor send day tuesday nonsense
        ~raft group list
        ~raft group list -o json
        ~raft program version -o json
        ~raft timer list --group actors-0-of-1 -o json
        ~raft effect list --group actors-0-of-1 -o json
        raft held list
        raft held list -o json
        raft held retry replies -o json
        ~raft held add message day/add -o json
        ~raft held list -o json
        diary actor send day tuesday add '\(appointment)'
        """

    static func record(in folder: String) async throws {
        let host = try await ServedCluster.ofActors("ReleasedActorDiary", count: 1)
        try await host.bootstrap([1])
        try await host.untilEveryGroupLeads()
        _ = try await host.call(["actor", "send", "day", "monday", "add", appointment])
        _ = try await host.call(["actor", "send", "day", "friday", "remind", #"{"date":"2027-02-05T08:00:00Z"}"#])
        try await host.stop(1)
        try await RecordedData.Archive(of: .outputs, in: folder).pack("data-1", [String](), of: host.directory)

        try await record(serverScript, at: startServer(from: folder), to: "\(folder)/server-outputs.txt")
        try await record(actorScript, at: startDiary(from: folder), to: "\(folder)/actor-outputs.txt")
    }

    static func verify(in folder: String) async throws {
        try await verify("\(folder)/server-outputs.txt", at: startServer(from: folder))
        try await verify("\(folder)/actor-outputs.txt", at: startDiary(from: folder))
    }

    private static func record(_ script: String, at cluster: ServedCluster, to path: String) async throws {
        var transcript = ""
        for line in script.split(separator: "\n") {
            let command = String(line.trimmingPrefix("~"))
            transcript += try await run(command, line.hasPrefix("~") ? .shape : .exact, at: cluster).transcript
        }
        try transcript.write(toFile: path, atomically: true, encoding: .utf8)
    }

    private static func verify(_ path: String, at cluster: ServedCluster) async throws {
        let recorded = try CommandOutput.all(in: String(contentsOfFile: path, encoding: .utf8))
        try #require(!recorded.isEmpty, "\(path) has no commands")
        for expected in recorded {
            let found = try await run(expected.command, expected.comparison, at: cluster)
            if expected.isKept(by: found) { continue }
            Issue.record("\(path) has\n\(expected.transcript)but this version prints\n\(found.transcript)")
        }
    }

    static func run(_ command: String, _ comparison: CommandOutput.Comparison = .exact, at cluster: ServedCluster)
        async throws -> CommandOutput
    {
        let ending = try await RaftProgram.shell(
            #"raft() { "$RAFT" "$@"; }; diary() { "$DIARY" "$@"; }; "# + command,
            environment: [
                "RAFT_CONTEXT": cluster.file("context.json"), "DIARY": RaftProgram.path(of: "ReleasedActorDiary"),
            ], in: cluster.directory.path)
        return CommandOutput(command: command, comparison: comparison, code: ending.code, text: ending.text)
    }

    private static func startServer(from folder: String) async throws -> ServedCluster {
        // An election on a busy machine would change the outputs.
        let cluster = try await ServedCluster(3, electionTimeout: .seconds(4))
        let _: [String: String] = try await RecordedData.Archive(of: .server, in: folder).unpack(
            into: cluster.directory)
        try await cluster.directory.shell("cp -a data-1 stopped")
        for id in 1...3 { try await cluster.start(id, data: "data-\(id)", "--members", cluster.members) }
        // Some fields are null for the leader.
        try await eventually("node 1 leads") { try await cluster.run("leader", "transfer", "1").code == 0 }
        for id in 1...3 {
            try await eventually("node \(id) is not needed for a quorum") {
                try await cluster.run("member", "may-stop", "\(id)").code == 0
            }
        }
        return cluster
    }

    static func startDiary(from folder: String) async throws -> ServedCluster {
        let host = try await ServedCluster.ofActors("ReleasedActorDiary", count: 1)
        let _: [String] = try await RecordedData.Archive(of: .outputs, in: folder).unpack(into: host.directory)
        try await host.start(1, data: "data-1", "--members", host.members)
        try await host.untilEveryGroupLeads()
        try await eventually("the effect has failed") {
            try await run("diary actor show day friday", at: host).text.contains("Undelivered")
        }
        return host
    }
}
