internal import Benchmarking
internal import Foundation

/// Three hosts, each a process of this program. They end with this object.
final class HostProcesses {
    private struct Host {
        let process = Process()
        let orders = Pipe()
        let answers = Pipe()
        var pid: Int32 { process.processIdentifier }

        func send(_ order: String) throws {
            try orders.fileHandleForWriting.write(contentsOf: Data((order + "\n").utf8))
        }

        func answer() throws -> Int {
            let line = String(decoding: answers.fileHandleForReading.availableData, as: UTF8.self)
            guard let number = Int(line.dropLast()) else {
                throw BenchmarkError("a host has ended, or said \"\(line)\"")
            }
            return number
        }

        @discardableResult
        func ask(_ order: String) throws -> Int {
            try send(order)
            return try answer()
        }
    }

    private let data: String
    private let arguments: [String]
    private var hosts: [Host] = []

    init(in directory: String, firstLeads: Bool = false) throws {
        data = directory + "/hosts"
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
        arguments =
            [directory, data] + (try Loopback.freePorts(3).map { "\($0)" }) + (firstLeads ? ["--first-leads"] : [])
        try launch()
        for host in hosts { try host.ask("resting") }
    }

    private func launch() throws {
        hosts = [Host(), Host(), Host()]
        for (place, host) in hosts.enumerated() {
            host.process.executableURL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
            host.process.arguments = ["group-host", "\(place + 1)"] + arguments
            (host.process.standardInput, host.process.standardOutput) = (host.orders, host.answers)
            try host.process.run()
        }
    }

    private func end(_ hosts: some Collection<Host>) {
        for host in hosts where host.process.isRunning { kill(host.pid, SIGKILL) }
        for host in hosts where host.process.isRunning { host.process.waitUntilExit() }
    }

    deinit {
        end(hosts)
        try? FileManager.default.removeItem(atPath: data)
    }

    /// Returns once the groups rest, and their leaders have stayed for a while.
    private func awaitRest(of count: Int) throws {
        var before: [Int] = []
        for _ in 1...60 {
            let leading = try hosts.map { try $0.ask("leading") }
            if leading == before, try hosts.allSatisfy({ try $0.ask("resting") == count }) { return }
            before = leading
            Thread.sleep(forTimeInterval: 4)
        }
        throw BenchmarkError("the groups do not rest")
    }

    func idle(groups: Int, seconds: Double) throws -> GroupsReport.Idle {
        Output.note("\(groups) idle groups")
        func usages() throws -> [Program.Usage] { try hosts.map { try Program.usage(of: $0.pid) } }
        let empty = try usages()
        let creation = try ContinuousClock().measure { try hosts[0].ask("create \(groups)") }
        try hosts[1].ask("write-all")
        try awaitRest(of: groups)
        let before = try usages()
        Thread.sleep(forTimeInterval: seconds)
        let after = try usages()
        let files = FileManager.default
        let open = try hosts.map { host in
            try files.contentsOfDirectory(atPath: "/proc/\(host.pid)/fd").compactMap {
                try? files.destinationOfSymbolicLink(atPath: "/proc/\(host.pid)/fd/\($0)")
            }
        }
        return GroupsReport.Idle(
            groups: groups,
            threads: try hosts.map { try files.contentsOfDirectory(atPath: "/proc/\($0.pid)/task").count }.max() ?? 0,
            sockets: open.map { $0.count { $0.hasPrefix("socket:") } }.max() ?? 0,
            files: open.map { $0.count { !$0.hasPrefix("socket:") } }.max() ?? 0, creationSeconds: creation.inSeconds,
            percentOfCore: zip(before, after).map { ($1.processorTime - $0.processorTime) * 100 / seconds }.max() ?? 0,
            kibibytesPerReplica: zip(empty, after).map {
                Double($1.anonymousBytes - $0.anonymousBytes) / 1024 / Double(groups)
            }.max() ?? 0)
    }

    func loss(hangs: Bool) throws -> GroupsReport.Loss {
        Output.note("a host \(hangs ? "hangs" : "is killed")")
        try hosts[0].ask("create 1000")
        try awaitRest(of: 1000)
        guard try hosts[0].ask("leading") == 1000 else {
            throw BenchmarkError("the first host does not lead all groups")
        }
        kill(hosts[0].pid, hangs ? SIGSTOP : SIGKILL)
        return .init(hangs: hangs, seconds: try ContinuousClock().measure { try hosts[1].ask("write-all") }.inSeconds)
    }

    func restart(groups: Int, share: Double, seconds: Double) throws -> GroupsReport.Restart {
        Output.note("\(groups) groups restart with \(shown(share * 100)) % of a core")
        func percentOfCore() throws -> Double {
            let before = try Program.usage(of: hosts[0].pid).processorTime
            Thread.sleep(forTimeInterval: seconds)
            return (try Program.usage(of: hosts[0].pid).processorTime - before) * 100 / seconds
        }
        try hosts[0].ask("create \(groups)")
        try awaitRest(of: groups)
        let resting = try percentOfCore()
        end(hosts.dropFirst())
        Thread.sleep(forTimeInterval: 20)
        let leaderless = try percentOfCore()
        end(hosts)
        try launch()
        let limit = ProcessorLimit(hosts.map(\.pid), share: share)
        defer { limit.end() }
        let start = try ContinuousClock().measure { for host in hosts { try host.ask("resting") } }
        let begun = ContinuousClock.now
        let firstCalls = try ContinuousClock().measure { try hosts[1].ask("write-some \(groups)") }
        while try !hosts.allSatisfy({ try $0.ask("resting") == groups }) {
            guard .now < begun + .seconds(900) else { throw BenchmarkError("the groups do not rest after a restart") }
            Thread.sleep(forTimeInterval: 0.5)
        }
        return .init(
            groups: groups, percentAllowed: share * 100, startSeconds: start.inSeconds,
            firstCallSeconds: firstCalls.inSeconds, calmSeconds: (ContinuousClock.now - begun).inSeconds,
            restingPercent: resting, leaderlessPercent: leaderless)
    }

    func log(seconds: Double) throws -> GroupsReport.Log {
        Output.note("one busy group")
        try hosts[0].ask("create 1000")
        try hosts[0].ask("write-all")
        try awaitRest(of: 1000)
        try hosts[0].send("write-one \(Int(seconds))")
        let (files, folder) = (FileManager.default, data + "/1/log/")
        let sizes = try (0..<max(Int(seconds * 4), 2)).map { _ in
            Thread.sleep(forTimeInterval: 0.25)
            return try files.contentsOfDirectory(atPath: folder).reduce(0) {
                $0 + ((try? files.attributesOfItem(atPath: folder + $1)[.size] as? Int) ?? 0)
            }
        }
        return GroupsReport.Log(
            writes: try hosts[0].answer(), firstMebibytes: mebibytes(sizes[..<(sizes.count / 2)].max() ?? 0),
            secondMebibytes: mebibytes(sizes[(sizes.count / 2)...].max() ?? 0))
    }
}
