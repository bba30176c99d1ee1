internal import RaftCommandLine

struct ActorSend<Program: ActorProgram>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "send", abstract: "Send a message or a query to an actor, and print the reply as JSON.",
            discussion: """
                Uses the context's client certificate, and the service allows or refuses it like any client's call. A \
                refusal that is a case of the reply counts as success. With -o json or RAFT_CODED_JSON=1, a Decimal, URL, \
                Date or Duration in the reply has its coded form.

                \(Failure.exitCodeHelp)
                """)
    }

    @Argument(help: "The kind of the actor.") var kind: String
    @Argument(help: "Its id.") var id: String
    @Argument(help: "The message or query, as `actor list` names it.") var name: String
    @Argument(help: "Its fields, such as '{\"count\": 2}'; - reads them from standard input.") var json = "{}"
    @Option(help: "An idempotency key. The command can then be repeated, and the message is applied once.")
    var key: String?
    @Flag(help: "Never send a message, even if one has this name.") var query = false
    @OptionGroup var options: ActorOptions

    func run() async throws {
        let text = try await result()
        try Console.out(text, orExitWith: try isQuery ? .refused : .unwritten)
    }

    private var isQuery: Bool {
        get throws {
            let type = try Program.actorType(named: kind)
            return query || type.queryNames.contains(name) && !type.messageNames.contains(name)
        }
    }

    func result() async throws -> String {
        try Program.checkArguments(kind: kind, id: id)
        let type = try Program.actorType(named: kind)
        guard query || (type.messageNames + type.queryNames).contains(name) else {
            if type.closedMessageNames.contains(name) {
                throw Failure(
                    .notAuthorized, "\(ActorNames.message(name, to: kind, id)): only actors and hosts may send it")
            }
            let names = Set(type.messageNames + type.queryNames).sorted().joined(separator: ", ")
            throw Failure(
                .usage,
                "\(ActorNames.actor(kind, id)) has no message or query \(ActorNames.shown(name: name)); it has \(names.isEmpty ? "none" : names)"
            )
        }
        if key != nil, try isQuery { throw Failure(.usage, "--key is for messages, and \(name) is a query") }
        guard let fields = json == "-" ? SavedText.text(try Console.readAll()) : json else {
            throw Failure(.usage, "standard input is not UTF-8, so it is no JSON")
        }
        let context = try options.loadContext()
        let tls = try context.tls(.client).context
        var settings = RaftClientOptions()
        settings.timeout = options.timeout.duration
        let client = try ActorClient<Program>(
            endpoints: context.endpoints, options: settings, client: { tls }, administrator: { tls })
        let send = { (client: ActorClient<Program>) in
            let actor = client.actor(kind: kind, id)
            return try await call(actor.withReadableJSON, with: fields)
        }
        let reply = try await withClosing(client, send) { await client.close() }
        return (options.output == .json ? JSON.object([.init("reply", .verbatim(reply))]).text : reply) + "\n"
    }

    private func call(_ actor: AnyActorReference<Program>, with fields: String) async throws -> String {
        if try isQuery {
            let query = try decoded { try actor.decodedQuery(named: name, json: fields) }
            return try await actor.query(query)
        }
        let message = try decoded { try actor.decodedMessage(named: name, json: fields) }
        return try await actor.send(message, key: key)
    }

    private func decoded<Value>(_ decode: () throws -> Value) throws -> Value {
        do { return try decode() } catch { throw Failure(.usage, "\(error)") }
    }
}
