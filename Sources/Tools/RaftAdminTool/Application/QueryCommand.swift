struct QueryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query", abstract: "Send a query to your program, and print its answer as JSON.",
        discussion: """
            The answer is linearizable, and the JSON is that of calls over HTTP. Uses the context's client certificate, of \
            role client or client-read, and your program's rules allow or refuse it like any client's query. For actors, \
            use your program's `actor send`.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The `queryName` of the query; by default the name of its type.") var name: String
    @Argument(help: "Its properties, such as '{\"name\": \"ann\"}'; - reads them from standard input.") var json = "{}"
    @OptionGroup var options: AdminOptions

    func run() async throws {
        let query = json == "-" ? try Console.readAll() : Array(json.utf8)
        let request = AskRequest(name: name, query: query, consistency: .linearizable).encoded()
        var settings = RaftClientOptions()
        // The program's code may take any time.
        settings.keepsAttemptsOpen = true
        let answer = try await options.client.withAdmin(as: .client, settings) { client, _ in
            let router = client.router.router(of: options.group)
            return try await router.call(ClientMethods.askJSON, request, isRead: true, nil) { bytes throws(RPCStatus) in
                try AskResponse(decoding: bytes).answer
            }
        }
        try Console.out(answer + [UInt8(ascii: "\n")])
    }
}
