internal import ArgumentParser
internal import Glibc

struct Health: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Ask the node on this machine whether it is ready; needs no certificate.",
        discussion: """
            Asks at the socket that `raft serve --health` names. A node is ready once it can serve linearizable reads. It is \
            not ready while it is starting, behind the leader, or removed. While it hears no leader, a node that was ready \
            stays ready. To avoid a node that is cut off, a load balancer should ask /readyz instead.

            Exit codes:
              0 ready; with --live: the node answers
              2 wrong usage
              4 not ready, or no answer within five seconds
            """)

    @Argument(help: ArgumentHelp("The socket. Default: $RAFT_HEALTH.", valueName: "file"))
    var socket: String?

    @Flag(help: "Only check that the node answers, whether it is ready or not.")
    var live = false

    func run() throws {
        guard let path = socket ?? Console.setting(Console.environment("RAFT_HEALTH")) else {
            throw Failure(.usage, "name the socket of `raft serve --health`, or set RAFT_HEALTH")
        }
        let answer = try LocalSocket.read(path, within: .seconds(5))
        guard live || answer == "ready" else { throw Failure(.unavailable, answer) }
        try Console.out(answer + "\n")
    }
}
