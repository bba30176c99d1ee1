/// The options of commands that work on a cluster, or on one group of many.
struct AdminOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The group, if the nodes are hosts of many groups.", valueName: "name"))
    var group: String?

    @OptionGroup var client: ClientOptions

    var output: OutputFormat { client.output }
    var timeout: TimeArgument {
        get { client.timeout }
        set { client.timeout = newValue }
    }

    /// As `ClientOptions.withAdmin`, in the chosen group.
    func withAdmin<Result>(
        saysWaiting: Bool = true, awaited: String? = nil, _ body: (AdminClient, ClusterContext) async throws -> Result
    ) async throws -> Result {
        try await client.withAdmin(saysWaiting: saysWaiting, awaited: awaited, inGroup: group, body)
    }
}
