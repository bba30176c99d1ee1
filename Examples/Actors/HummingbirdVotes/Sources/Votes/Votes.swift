import RaftActors

/// Polls on any number of hosts, with an HTTP front.
///
///     Votes dev --base-port 7001
///     raft cert issue --cluster dev --role client --name web \
///         --ca raft-dev/certificates/ca.pem --ca-key raft-dev/certificates/ca-key.pem
///     Votes web 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003
///
///     curl 127.0.0.1:8080/poll/lunch/vote --json '{"choice": "soup"}' -H 'Idempotency-Key: ann-1'
///     curl 127.0.0.1:8080/poll/lunch/counts
///     curl 127.0.0.1:8080/poll/lunch/close -X POST    # forbidden
///     Votes actor send poll lunch close
@main
enum Votes: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Poll.self]
    static let commands: [any ParsableCommand.Type] = [Web.self]

    /// Whoever reaches the front calls as `web`. So list what that may do, and a new message stays closed to it.
    static func allows(_ call: ActorCall) -> Bool {
        call.callerName != "web" || call.message is Poll.Vote || call.message is Poll.Counts
    }
}

struct Poll: ReplicatedActor {
    static let kind = "poll"
    static let messages: [any ActorMessage<Self>.Type] = [Vote.self, Close.self]
    static let queries: [any ActorQuery<Self>.Type] = [Counts.self]

    private var counts: [String: Int] = [:]
    private var isOpen = true

    struct Vote: ActorMessage {
        static let name = "vote"
        enum Reply: Codable {
            case counted(votes: Int)
            case closed
        }
        var choice: String

        func apply(to poll: inout Poll) -> Reply {
            guard poll.isOpen else { return .closed }
            poll.counts[choice, default: 0] += 1
            return .counted(votes: poll.counts[choice, default: 0])
        }
    }

    struct Close: ActorMessage {
        static let name = "close"
        func apply(to poll: inout Poll) { poll.isOpen = false }
    }

    struct Counts: ActorQuery {
        static let name = "counts"
        func answer(from poll: Poll) -> [String: Int] { poll.counts }
    }
}
