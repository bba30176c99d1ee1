import Foundation
import RaftCommandLine
import TestSupport
import Testing

/// Three nodes or hosts of the program `LoadedDice`.
private final class DiceCluster {
    let areHosts: Bool
    let directory: TemporaryDirectory
    private let layout: DevLayout
    private var programs: [Int: RunningProgram] = [:]

    init(areHosts: Bool) throws {
        self.areHosts = areHosts
        directory = try TemporaryDirectory()
        layout = try DevLayout.make(directory.file("raft-dev"), addresses: Ports.free(3).map { "127.0.0.1:\($0)" })
    }

    var noun: String { areHosts ? "host" : "node" }
    var variables: [String: String] { areHosts ? ["HOSTS": "1"] : [:] }
    var auditRecords: String {
        (1...3).compactMap { try? String(contentsOfFile: directory.file("audit-\($0)"), encoding: .utf8) }.joined()
    }

    func start(_ id: Int, face: Int, version: Int = 1, isFirst: Bool = false) throws {
        let members = zip(1..., layout.addresses).map { "\($0)=\($1)" }.joined(separator: ",")
        let own = [
            "FACE": "\(face)", "VERSION": "\(version)", "RAFT_MEMBERS": members, "RAFT_HEALTH": "health-\(id)",
            "RAFT_AUDIT": directory.file("audit-\(id)"),
        ]
        programs[id] = try RaftProgram.start(
            layout.serveArguments(id, data: layout.data(id)) + (isFirst ? ["--bootstrap"] : []), program: "LoadedDice",
            environment: variables.merging(own) { $1 }, in: directory.path)
    }

    func startAll(faces: [Int]) async throws {
        for (id, face) in zip(1..., faces) { try start(id, face: face, isFirst: true) }
        for id in 1...3 { try await until("health health-\(id)") }
    }

    func stop(_ id: Int, with signal: Int32) async throws {
        programs[id]?.signal(signal)
        _ = try await programs.removeValue(forKey: id)?.ending()
    }

    func raft(_ line: String, input: String = "") async throws -> RaftProgram.Ending {
        try await RaftProgram.run(
            line.split(separator: " ").map(String.init), input: Data(input.utf8), in: directory.path)
    }

    /// Repeats a command of `raft` until it succeeds, and prints all of these texts.
    @discardableResult
    func until(_ line: String, shows texts: String...) async throws -> RaftProgram.Ending {
        var last: RaftProgram.Ending?
        try? await eventually(line, limit: .seconds(120)) {
            let ending = try await raft(line)
            last = ending
            return ending.code == 0 && texts.allSatisfy((ending.text + ending.errors).contains)
        }
        let ending = try #require(last)
        let output = ending.text + ending.errors
        try #require(ending.code == 0 && texts.allSatisfy(output.contains), "\(line): \(output)")
        return ending
    }

    func call(_ name: String, on actor: String = "a", _ json: String = "{}") async throws -> RaftProgram.Ending {
        try await RaftProgram.run(
            areHosts ? ["actor", "send", "dice", actor, name, json] : [name], program: "LoadedDice",
            environment: variables, in: directory.path)
    }

    /// Repeats a call until it succeeds.
    @discardableResult
    func answer(to name: String, on actor: String = "a", _ json: String = "{}") async throws -> String {
        var text = ""
        try await eventually("\(name) is answered", limit: .seconds(120)) {
            let ending = try await call(name, on: actor, json)
            text = ending.text.trimmingCharacters(in: .whitespacesAndNewlines)
            return ending.code == 0
        }
        return text
    }

    func group(of actor: String) async throws -> String {
        let shown = try await RaftProgram.run(
            ["actor", "show", "dice", actor, "-o", "json"], program: "LoadedDice", environment: variables,
            in: directory.path)
        return String(try #require(shown.text.firstMatch(of: /actors-\d-of-2/), "\(shown.errors)").0)
    }

    /// An actor that is not in the group of `a`.
    func distantActor() async throws -> String {
        let own = try await group(of: "a")
        for id in ["b", "c", "d", "e", "f", "g", "h"] where try await group(of: id) != own { return id }
        throw Unexpected("all actors are in \(own)")
    }
}

@Suite("What operators and developers see when members differ", .processes, .serialized, .timeLimit(.minutes(20)))
struct DifferenceTests {
    /// Returns a cluster whose writes are stopped and whose members are repaired, and the answer that has caused it.
    private func stopped(areHosts: Bool) async throws -> (cluster: DiceCluster, answer: String) {
        let cluster = try DiceCluster(areHosts: areHosts)
        try await cluster.startAll(faces: [1, 2, 3])
        let answer = try await cluster.answer(to: "roll")
        try await cluster.until("status", shows: "writes are stopped", "entry", "roll", "the states differed")
        for id in 1...3 { try await cluster.until("member may-stop \(id)") }
        return (cluster, answer)
    }

    @Test("A stop is shown everywhere, reads go on, and an operator ends it", arguments: [false, true])
    func drop(areHosts: Bool) async throws {
        let (cluster, answer) = try await stopped(areHosts: areHosts)
        try await cluster.until("status -o json", shows: #""writeStop":"writes are stopped"#)
        try await cluster.until("held list", shows: " stop ", "raft held drop divergence")
        for id in 1...3 { try await cluster.until("health health-\(id)", shows: "ready", "writes are stopped") }
        #expect(try await cluster.answer(to: "show") == answer)
        let refused = try await cluster.call("roll")
        #expect(refused.code != 0 && refused.errors.contains("writes are stopped"), "\(refused.errors)")
        let needless = try await cluster.raft("held accept 2 --yes")
        #expect(needless.code == 1 && needless.errors.contains("nothing was accepted"), "\(needless.errors)")

        // A stop needs no open report.
        struct List: Decodable {
            struct Item: Decodable { let id, kind: String }
            let held: [Item]
        }
        let list = try JSONDecoder().decode(List.self, from: try await cluster.until("held list -o json").output)
        for report in list.held where report.kind == "divergence" {
            _ = try await cluster.raft("held drop \(report.id)")
        }
        try await cluster.until("status", shows: "writes are stopped")
        try await cluster.until("held drop divergence", shows: "writes go on")
        try await cluster.answer(to: "roll")
        #expect(cluster.auditRecords.contains("end the stop of writes"))
    }

    @Test("Messages between actors wait for a stopped group")
    func messagesWait() async throws {
        let (cluster, answer) = try await stopped(areHosts: true)
        try await cluster.answer(to: "tell", on: try await cluster.distantActor(), #"{"receiver": "a"}"#)
        try await cluster.until("group list", shows: "messages between actors wait")
        #expect(try await cluster.answer(to: "show") == answer)
        try await cluster.until("held drop divergence")
        try await eventually("the message arrives") { try await cluster.answer(to: "show") == "6" }
    }

    @Test("A corrected release is rolled out during a stop, and ends it", arguments: [false, true])
    func rollout(areHosts: Bool) async throws {
        let (cluster, answer) = try await stopped(areHosts: areHosts)
        for id in [3, 2, 1] {
            try await cluster.until("member may-stop \(id)")
            try await cluster.stop(id, with: SIGTERM)
            try cluster.start(id, face: 5, version: 2)
            try await cluster.until("health health-\(id)")
        }
        #expect(try await cluster.answer(to: "show") == answer)
        #expect(try await cluster.answer(to: "roll") == "5")
    }

    @Test(
        "If no voter matches, the status names the way on, and one command accepts a state", .exhaustive,
        arguments: [false, true])
    func accept(areHosts: Bool) async throws {
        let cluster = try DiceCluster(areHosts: areHosts)
        try await cluster.startAll(faces: [4, 4, 4])
        let actors = areHosts ? ["a", try await cluster.distantActor()] : ["a"]
        for actor in actors {
            try await cluster.answer(to: "roll", on: actor)
            let group = areHosts ? " --group \(try await cluster.group(of: actor))" : ""
            // A handover seals the answers.
            try await cluster.until("leader transfer" + group)
            // The replay must check the seal although its first run has a later configuration.
            try await cluster.until("leader prefer 1 never" + group)
        }
        for id in 1...3 { try await cluster.stop(id, with: SIGKILL) }
        for id in 1...3 { try cluster.start(id, face: id) }
        try await cluster.until("status", shows: "raft held accept")
        try await eventually("all are closed", limit: .seconds(120)) {
            try await cluster.raft("status -o json").text.matches(of: /"closed":\[1,2,3\]/).count == actors.count
        }
        try await cluster.until("member may-stop 1")
        try await cluster.until("held list", shows: " closed ", "raft held accept 2")
        #expect(try await cluster.raft("health health-1").code == 4)
        // A host refuses just before the caller's deadline, which a busy machine can miss.
        try await eventually("a refusal names the way on", limit: .seconds(120)) {
            let refused = try await cluster.call("show")
            #expect(refused.code != 0)
            return refused.errors.contains("raft held accept")
        }
        let dropped = try await cluster.raft("held drop divergence")
        #expect(dropped.code != 0 && dropped.errors.contains("raft held accept"), "\(dropped.errors)")

        #expect(try await cluster.raft("held accept 9 --yes").code == 3)
        let unconfirmed = try await cluster.raft("held accept 2", input: "yes\n")
        #expect(unconfirmed.code == 1 && unconfirmed.errors.contains("nothing was changed"), "\(unconfirmed.errors)")
        let accepted = try await cluster.raft("held accept 2 --timeout 60s", input: "dev\n")
        #expect(accepted.text.hasPrefix("accepted the state of \(cluster.noun) 2"), "\(accepted.errors)")
        for actor in actors { #expect(try await cluster.answer(to: "show", on: actor) == "2") }
        for id in 1...3 { try await cluster.until("health health-\(id)") }
        try await cluster.answer(to: "roll")
        #expect(cluster.auditRecords.contains("accept the state of member 2"))
    }

    @Test("`dev` stops at the first difference, and names the command and the field", arguments: [false, true])
    func dev(areHosts: Bool) async throws {
        let cluster = try DiceCluster(areHosts: areHosts)
        try FileManager.default.removeItem(atPath: cluster.directory.file("raft-dev"))
        let dev = try RaftProgram.start(
            ["dev"], program: "LoadedDice", environment: cluster.variables, in: cluster.directory.path)
        try await eventually("it is ready") { dev.output.contains("Ready.") }
        try await eventually("it stops", limit: .seconds(120)) {
            _ = try await cluster.call("roll")
            return dev.errors.contains("NOT DETERMINISTIC")
        }
        let ending = try await dev.ending()
        #expect(ending.code == 1 && ending.errors.contains(/roll.*\n  state\.last is \d+ on/), "\(ending.errors)")
    }
}
