internal import ArgumentParser
internal import RaftClient
internal import RaftTransport

extension ClientOptions {
    /// Runs `body` with a client for keys and values; the rest is as for `withAdmin`.
    ///
    /// - Parameter forwarding: the `--forward` option of a command without ``WriteOptions``.
    func withClient<Result>(
        _ role: Role, writing write: WriteOptions? = nil, usesSessions: Bool = false, forwarding: ForwardOption? = nil,
        saysWaiting: Bool = true, _ body: (KeyValueClient, ClusterContext) async throws -> Result
    ) async throws -> Result {
        let trace = write?.trace == true ? CommandTrace() : nil
        var options = RaftClientOptions()
        (options.usesSessions, options.tracer) = (write?.session ?? usesSessions, trace?.recorder)
        options.forwardsWrites = write?.forwarding.forward ?? forwarding?.forward ?? false
        return try await withAdmin(
            as: role, options, isWrite: write != nil, saysWaiting: saysWaiting,
            report: { await trace?.report($0, $1.endpoints) },
            { admin, context in
                let client = KeyValueClient(admin.router)
                let result = try await body(client, context)
                guard let copies = write?.copies else { return result }
                do throws(RaftClientError) { try await client.untilDurable(inZones: copies) } catch {
                    let reason =
                        error.code == .unavailable
                        ? " after \(timeout.duration.formatted); `raft member list` shows each member's zone and lag"
                        : ": \(error.message)"
                    throw Failure(
                        .unknown, "the write is committed, but not known to be on disk in \(copies) zones\(reason)")
                }
                return result
            })
    }
}

/// The options of commands that change keys or leases.
struct WriteOptions: ParsableArguments {
    @Flag(
        help: """
            Write in a session: if the reply is lost, the write is sent again until --timeout, and the cluster applies it \
            only once. Costs one more round trip.
            """)
    var session = false
    @Option(
        help: ArgumentHelp(
            "Return only when the write is on disk in this many zones (`raft member zone`), so that it survives the loss of one. If that takes longer than --timeout, the exit code is 5, and the write stays committed.",
            valueName: "zones"))
    var copies: Int?
    @Flag(
        help: """
            Print what each node did for the write, and how long it took, on standard error. Asks every node in the context \
            file.
            """)
    var trace = false

    func validate() throws {
        if let copies, !(1...255).contains(copies) {
            throw ValidationError("--copies \(copies): must be 1 to 255 zones")
        }
    }

    @OptionGroup var forwarding: ForwardOption
}

/// The option of every command that writes, including those without a choice of sessions.
///
/// Without it, a node forwards writes too, but only while the client is not connected to the leader.
struct ForwardOption: ParsableArguments {
    @Flag(
        help: """
            Always let the nearest node forward the write to the leader. Otherwise it does so only until the client is \
            connected to the leader itself.
            """)
    var forward = false
}
