internal import Foundation

/// A program that measures another Raft library: it runs three nodes in one process, and writes to them.
package struct Peer: Sendable {
    /// The library's name in reports.
    package let name: String
    private let path: String
    private let isOpenraft: Bool

    /// What the program shall write.
    package struct Load: Sendable {
        package var clients: Int
        /// The number of commands that openraft's benchmark writes. With 0 it writes for at least `seconds`, as the others do.
        package var commands: Int
        package var batch: Int
        package var seconds: Double
        package var valueSize: Int
        /// A new directory for the nodes' logs. With nil, they are in memory.
        package var directory: String?
        /// Further arguments that only this program knows.
        package var more: [String] = []

        package init(
            clients: Int, commands: Int = 0, batch: Int = 1, seconds: Double, valueSize: Int, directory: String? = nil
        ) {
            self.clients = clients
            self.commands = commands
            self.batch = batch
            self.seconds = seconds
            self.valueSize = valueSize
            self.directory = directory
        }
    }

    /// - Parameter argument: NAME=PATH, with the path of a program like those in the folder `Peers`.
    package init(_ argument: String) throws {
        let parts = argument.split(separator: "=", maxSplits: 1)
        guard parts.count == 2, !argument.hasPrefix("=") else {
            throw BenchmarkError("\"\(argument)\" is not NAME=PATH")
        }
        try self.init(name: String(parts[0]), path: String(parts[1]), isOpenraft: false)
    }

    /// - Parameter path: The program `bench` of `benchmarks/minimal` in openraft's source tree.
    package static func openraft(_ path: String) throws -> Peer {
        try Peer(name: "openraft", path: path, isOpenraft: true)
    }

    private init(name: String, path: String, isOpenraft: Bool) throws {
        var isDirectory: ObjCBool = false
        guard FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory), !isDirectory.boolValue,
            FileManager.default.isExecutableFile(atPath: path)
        else { throw BenchmarkError("there is no program at \(path)") }
        (self.name, self.path, self.isOpenraft) = (name, path, isOpenraft)
    }

    /// Runs the program, and returns the commands per second that it measured.
    package func commandsPerSecond(_ load: Load) throws -> Double {
        guard isOpenraft else { return try rate(with: arguments(load)) }
        // Its default of 16 threads is slower on a small machine, so the better of two settings counts.
        let coreCount = ProcessInfo.processInfo.activeProcessorCount
        var probe = load
        probe.seconds /= 16
        let withOne = try openraftRate(probe, threadCount: 1)
        let withAll = try openraftRate(probe, threadCount: coreCount)
        let best = max(withOne, withAll)
        if load.commands > 0 { return best }
        return try openraftRate(load, threadCount: withOne > withAll ? 1 : coreCount, expectedRate: best)
    }

    private func openraftRate(_ load: Load, threadCount: Int, expectedRate: Double = 0) throws -> Double {
        func run(_ count: Int) throws -> Double {
            var load = load
            load.commands = count
            return try rate(with: arguments(load) + ["--server-workers", "\(threadCount)"])
        }
        if load.commands > 0 { return try run(load.commands) }
        var length = RunLength(
            seconds: load.seconds, minimumCount: 200 * load.clients * load.batch, expectedRate: expectedRate)
        return try length.run(rate: { $0 }, run)
    }

    private func rate(with arguments: [String]) throws -> Double {
        let output = try Program.run(path, arguments).output
        guard let rate = isOpenraft ? Self.openraftRate(in: output) : Self.rate(in: output) else {
            throw BenchmarkError(
                "\(path) printed no result that is understood; the end of its output: \"\(output.suffix(300))\"")
        }
        return rate
    }

    func arguments(_ load: Load) -> [String] {
        if isOpenraft { return ["-c", "\(load.clients)", "-n", "\(load.commands)", "-b", "\(load.batch)"] }
        return ["--clients", "\(load.clients)", "--seconds", "\(load.seconds)", "--value-size", "\(load.valueSize)"]
            + (load.directory.map { ["--data", $0] } ?? []) + load.more
    }

    /// Parses the last line, such as `{"commandsPerSecond":1234.5}`.
    static func rate(in output: String) -> Double? {
        struct Result: Decodable { var commandsPerSecond: Double }
        guard let line = output.split(separator: "\n").last else { return nil }
        let result = try? JSONDecoder().decode(Result.self, from: Data(line.utf8))
        return result.flatMap { $0.commandsPerSecond > 0 ? $0.commandsPerSecond : nil }
    }

    /// Parses a line such as `clients: 64, …: time: 1.25s, ns/op: 625, op/ms: 1600`.
    static func openraftRate(in output: String) -> Double? {
        guard let label = output.range(of: "ns/op: ") else { return nil }
        let nanoseconds = Double(output[label.upperBound...].prefix { $0.isNumber })
        return nanoseconds.flatMap { $0 > 0 ? 1e9 / $0 : nil }
    }
}
