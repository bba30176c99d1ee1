internal import RaftPlatform

struct Health: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Ask the node on this machine whether it is ready; needs no certificate.",
        discussion: """
            Asks at the socket that --health names. A node or a host is ready once it holds all its data and votes, so that the \
            next member may be stopped. It is not ready while it starts, catches up, waits for its vote, hears no leader, \
            has a full disk, or follows with a broken link that keeps another node from stopping. Nor is it ready while its \
            state differs, unless its release has declared that. A stop of writes is named on standard error, and changes no answer, so that a corrected build can be \
            rolled out.

            Exit codes:
              0 ready; with --serving: it serves; with --live: it answers
              2 wrong usage
              4 not ready, or no answer within five seconds
            """)

    @Argument(help: ArgumentHelp("The socket. Default: $RAFT_HEALTH, else /run/raft/health.", valueName: "file"))
    var socket: String?

    @Flag(help: "Only check that it can serve clients, as a load balancer should.")
    var serving = false

    @Flag(help: "Only check that the node answers, whether it is ready or not.")
    var live = false

    @Option(
        help: ArgumentHelp("Keep asking for this long. Default: ask once.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var timeout: TimeArgument?

    func run() throws {
        let installed = access("/etc/raft/raft.env", F_OK) == 0 ? Installation.health : nil
        guard let path = socket ?? Console.setting(Console.environment("RAFT_HEALTH")) ?? installed else {
            throw Failure(.usage, "name the socket of `raft serve --health`, or set RAFT_HEALTH")
        }
        let end = ContinuousClock.now + (timeout?.duration ?? .zero)
        while true {
            do throws(Failure) {
                let lines = try LocalSocket.read(path, within: timeout == nil ? .seconds(5) : end - .now)
                // The first line says whether it is ready, and the last one whether it serves. A stop of writes is between.
                let answer = lines[serving ? lines.count - 1 : 0]
                guard live || ["ready", "serving"].contains(answer) else { throw Failure(.unavailable, answer) }
                for stop in lines.dropFirst().dropLast() { Console.error(MemberText.escaped(stop)) }
                return try Console.out(answer + "\n")
            } catch {
                guard error.code == .unavailable, end - .now > .milliseconds(200) else { throw error }
                usleep(100_000)
            }
        }
    }
}

extension LocalSocket {
    /// Returns the lines until the other side closes; at least one.
    ///
    /// - Throws: a ``Failure`` with code ``Failure/Code/unavailable`` if nothing answers in time.
    package static func read(_ path: String, within time: Duration) throws(Failure) -> [String] {
        let file = socket(AF_UNIX, RAFT_SOCK_STREAM, 0)
        guard file >= 0 else { throw .system("open a socket for", path) }
        defer { close(file) }
        let milliseconds = max(Int(time / .milliseconds(1)), 1)
        var limit = timeval(tv_sec: milliseconds / 1000, tv_usec: suseconds_t(milliseconds % 1000 * 1000))
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(file, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
        guard try connect(file, to: path) else {
            throw Failure(.unavailable, "no node answers at \(path): \(Failure.reason(errno))")
        }
        var (lines, line): ([String], [UInt8]) = ([], [])
        var byte: UInt8 = 0
        while RaftPlatform.read(file, &byte, 1) == 1 {
            guard byte == UInt8(ascii: "\n") else {
                line.append(byte)
                continue
            }
            lines.append(String(decoding: exchange(&line, with: []), as: UTF8.self))
        }
        if !lines.isEmpty { return lines }
        throw Failure(.unavailable, "the node did not answer at \(path) within \(time.formatted)")
    }
}
