struct Session: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show client sessions.",
        discussion: """
            In a session a client can repeat a write whose reply was lost, and the cluster applies it only once. A session \
            expires after an hour without activity.
            """,
        subcommands: [SessionListing.self])
}

struct SessionListing: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the sessions in the state of one node.",
        discussion: """
            Needs no leader; a node that lags behind shows an older list. REPLIES is the number of commands whose reply the \
            client has not acknowledged yet, and UNANSWERED the lowest sequence number among them. The line below the table \
            counts since the node's start: repeated commands that got the first reply again, refused commands, and sessions \
            that expired or were ended to make room.

            \(Failure.exitCodeHelp)
            """)

    @Option(
        help: ArgumentHelp(
            "The node to ask. Default: the first endpoint in the context file that answers.", valueName: "host:port"))
    var endpoint: String?

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let list = try await options.withAdmin { client, context in
            let endpoints = endpoint.map { [$0] } ?? context.endpoints
            // Silent nodes must leave time for the last one.
            let share = options.timeout.duration / endpoints.count
            return try await client.retrying {
                var failures: [RaftClientError] = []
                for other in endpoints {
                    do throws(RaftClientError) {
                        let list = try await client.listSessions(
                            of: other, timeout: other == endpoints.last ? nil : share)
                        guard endpoint == nil, let refusal = client.router.generationRefusal(at: other) else {
                            return list
                        }
                        failures.append(RaftClientError(.unavailable, "\(other): \(refusal)"))
                    } catch {
                        failures.append(error)
                    }
                }
                throw failures[failures.count - 1]
            }
        }
        switch options.output {
        case .table: try Console.out(Self.text(list, color: Console.usesColor), orExitWith: .unwritten)
        case .json: try Console.out(Self.json(list).text + "\n", orExitWith: .unwritten)
        }
    }

    static func text(_ list: SessionList, color: Bool) -> String {
        var table = Table(["SESSION", "LAST ACTIVE", "UNANSWERED", "REPLIES", "BYTES"])
        for session in list.sessions {
            table.add(
                [
                    "\(session.id)", "\(session.lastActive)", "\(session.lowestUnanswered)", "\(session.replyCount)",
                    "\(session.replyBytes)",
                ].map { .init($0) })
        }
        let summary = """
            applied through \(list.applied); since the start \(list.repeatedCount) repeated, \(list.refusedCount) refused, \
            \(list.expiredCount) expired
            """
        return (list.sessions.isEmpty ? "no sessions\n" : table.text(color: color)) + summary + "\n"
    }

    static func json(_ list: SessionList) -> JSON {
        .object([
            .init("applied", .number(list.applied.rawValue)),
            .init("repeated", .number(UInt64(list.repeatedCount))),
            .init("refused", .number(UInt64(list.refusedCount))),
            .init("expired", .number(UInt64(list.expiredCount))),
            .init(
                "sessions",
                .array(
                    list.sessions.map { session in
                        .object([
                            .init("id", .number(session.id.rawValue)),
                            .init("lastActive", .number(session.lastActive.rawValue)),
                            .init("lowestUnanswered", .number(session.lowestUnanswered)),
                            .init("replies", .number(UInt64(session.replyCount))),
                            .init("replyBytes", .number(UInt64(session.replyBytes))),
                        ])
                    })),
        ])
    }
}
