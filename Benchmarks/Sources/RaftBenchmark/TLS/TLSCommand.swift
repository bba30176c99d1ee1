internal import ArgumentParser
internal import Benchmarking

struct TLSCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tls",
        abstract: "Send messages over one connection of the transport, and compare with bare OpenSSL.",
        discussion: """
            The transport of members and clients runs in this process, with mutual TLS over loopback. Messages of each \
            size are sent one way on one stream, with up to 4 MiB in flight, as in replication. Then messages go back \
            and forth, one at a time.

            Baselines, in the same pass: a bare OpenSSL connection with the same certificates, which writes and sends \
            the bytes of one message at a time, and AES-128-GCM alone, on records of the size that TLS would use.

            In the transport, small messages share records and system calls. In the bare stream they do not, so the \
            transport may be faster there. The processor time is that of this process, which has both ends.
            """)

    @Option(help: ArgumentHelp("The sizes of the messages, one series each.", valueName: "list"))
    var sizes = "64,1024,16384,262144"
    @Option(help: ArgumentHelp("The amount of data sent one way, for each size and pass.", valueName: "MiB"))
    var mebibytes = 64
    @Option(help: ArgumentHelp("The maximum number of messages sent one way.", valueName: "n")) var messages = 200_000
    @Option(
        help: ArgumentHelp(
            "The number of round trips for each size and pass, but at most 64 MiB.", valueName: "n"))
    var roundTrips = 1000
    @OptionGroup var pass: PassOptions
    @OptionGroup var directory: DirectoryOptions

    var bytes: [Int] { get throws { try numbers(sizes, of: "--sizes", through: 4 << 20) } }

    func validate() throws {
        _ = try bytes
        guard (1...65_536).contains(mebibytes) else { throw ValidationError("--mebibytes \(mebibytes): 1 to 65536") }
        guard (100...100_000_000).contains(messages) else {
            throw ValidationError("--messages \(messages): 100 to 100000000")
        }
        guard (10...1_000_000).contains(roundTrips) else {
            throw ValidationError("--round-trips \(roundTrips): 10 to 1000000")
        }
    }

    func run() async throws {
        let sizes = try bytes
        let report = try await directory.withPair { pair in try await TLSRun(pair, self).report(sizes) }
        try pass.print(report, report.text)
    }
}
