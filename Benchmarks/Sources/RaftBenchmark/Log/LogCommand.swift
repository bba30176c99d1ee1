internal import ArgumentParser
internal import Benchmarking
internal import Foundation

struct LogCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log",
        abstract: "Write and open the log, and compare with bare system calls.",
        discussion: """
            The production log runs in this process, on a real disk. A batch has as many entries as proposals wait for \
            a write, and is written and synced before the next one. Baseline, alternately: bare pwrite and fdatasync \
            write the same number of bytes into a file that was filled with zeros, as segments are. Syncs are counted \
            where the log makes its system calls.

            Then a log of --mebibytes is opened. Baseline, alternately: its files are read once, and only the checksum \
            of every byte is computed. Both read from the page cache.
            """)

    @Option(
        help: ArgumentHelp(
            "The parent directory for the data; it should be on a real disk. Default: the temporary directory.",
            valueName: "dir"))
    var data: String?
    @Option(help: ArgumentHelp("The numbers of proposals in a batch, one series each.", valueName: "list"))
    var waiting = "1,16,256"
    @Option(help: ArgumentHelp("The number of batches in each series.", valueName: "n")) var batches = 2000
    @Option(help: ArgumentHelp("The size of each command.", valueName: "bytes")) var valueSize = 256
    @Option(help: ArgumentHelp("The size of the log to open.", valueName: "MiB")) var mebibytes = 1024
    @Option(help: ArgumentHelp("The number of times that the log is opened.", valueName: "n")) var openings = 3
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    var counts: [Int] { get throws { try numbers(waiting, of: "--waiting", through: 10_000) } }

    func validate() throws {
        _ = try counts
        guard (100...1_000_000).contains(batches) else { throw ValidationError("--batches \(batches): 100 to 1000000") }
        guard (1...100_000).contains(valueSize) else { throw ValidationError("--value-size \(valueSize): 1 to 100000") }
        guard (64...65_536).contains(mebibytes) else { throw ValidationError("--mebibytes \(mebibytes): 64 to 65536") }
        guard (1...100).contains(openings) else { throw ValidationError("--openings \(openings): 1 to 100") }
    }

    func run() async throws {
        let parent = data ?? NSTemporaryDirectory()
        let directory = (parent.hasSuffix("/") ? parent : parent + "/") + "raft-benchmark-log-\(getpid())"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let run = LogRun(directory: directory, valueSize: valueSize)
        let report = LogReport(
            appends: try counts.map { try run.appends(waiting: $0, batches: batches) },
            opening: try run.opening(mebibytes: mebibytes, times: openings))
        try output.print(report, report.text)
    }
}
