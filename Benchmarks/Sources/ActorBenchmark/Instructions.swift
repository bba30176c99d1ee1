internal import Foundation
internal import RaftActors

/// Counts the instructions of a whole process with one host and one group. The difference between a short and a long run leaves
/// out start and stop.
struct Instructions {
    enum Work: String { case message, enumCase, messageAtNode, enumCaseAtNode }

    /// So many that the cost of a batch does not hide that of a command.
    private static let callerCount = 64
    let site: Site

    func compare(_ typed: Work, with plain: Work, _ count: Int) throws {
        // Valgrind cannot read the debug information of newer compilers.
        let (own, program) = (
            try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"), site.path + "/program"
        )
        try run(["strip", "-o", program, own])
        let rounds = max(count / Self.callerCount, 1)
        let costs = try [typed, plain].map {
            try (total(program, $0, rounds: 4 + rounds) - total(program, $0, rounds: 4))
                / Double(rounds * Self.callerCount)
        }
        report(costs[0], "instructions for a typed message")
        report(costs[1], "instructions for a case of a Codable enum")
        report(costs[0] / costs[1], digits: 2, "times as many")
    }

    private func total(_ program: String, _ work: Work, rounds: Int) throws -> Double {
        let file = site.path + "/counts"
        try run([
            "valgrind", "--log-file=/dev/null", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=\(file)",
            program,
            work.rawValue, "\(rounds)", site.path,
        ])
        let line = try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n").last {
            $0.hasPrefix("summary: ")
        }
        guard let total = line.flatMap({ Double($0.dropFirst(9)) }) else { throw Failure("valgrind wrote no summary") }
        return total
    }

    private func run(_ command: [String]) throws {
        let process = try Process.run(URL(filePath: "/usr/bin/env"), arguments: command)
        process.waitUntilExit()
        guard process.terminationStatus == 0 else {
            throw Failure("\(command[0]) ended with \(process.terminationStatus)")
        }
    }

    // MARK: The counted process

    func perform(_ work: Work, _ rounds: Int) async throws {
        let configure: @Sendable (inout Configuration) -> Void = { $0.snapshotPolicy = .manual }
        switch work {
        case .message, .messageAtNode:
            try await site.withActorHosts(CountersInOneGroup.self, count: 1, configure: configure) { hosts in
                let (host, node) = (hosts[0], try hosts[0].raft.group("actors-0-of-1"))
                try await add(rounds) { id in
                    try await work == .message
                        ? host.actor(Counter.self, id).send(Add(), timeout: .seconds(60)) : node.send(Add(), to: id)
                }
            }
        case .enumCase, .enumCaseAtNode:
            try await withRaftHost(
                id: 1, directory: site.newDirectory(), listen: site.address(1), tls: site.tls(1), hosts: site.hosts(1),
                options: site.options, configure: configure, logger: site.logger, machine: { _ in EnumCounters() },
                { host in
                    try await host.create("counters", on: [1])
                    let (client, node) = (host.client(of: "counters"), try host.group("counters"))
                    try await add(rounds) { id in
                        let command = EnumCounters.Command.add(id: id, amount: 1)
                        return try await work == .enumCase
                            ? client.write(command, timeout: .seconds(60))
                            : node.propose(command, options: .init(forwarding: .toLeader()))
                    }
                })
        }
    }

    private func add(_ rounds: Int, _ send: @escaping @Sendable (String) async throws -> Int) async throws {
        let total = try await sum(ofTasks: Self.callerCount) { caller in
            let id = "user-\(caller)"
            var last = 0
            for _ in 0..<rounds { last = try await send(id) }
            return last
        }
        guard total == rounds * Self.callerCount else { throw Failure("the counters add up to \(total)") }
    }
}
