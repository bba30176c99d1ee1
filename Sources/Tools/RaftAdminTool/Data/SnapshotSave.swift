internal import RaftStorage

struct SnapshotSave: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "save",
        abstract: "Save a new snapshot to a file, as a backup.",
        discussion: """
            The snapshot is created by the leader, so it contains every write acknowledged before. The cluster keeps \
            working meanwhile. The data is written to FILE.tmp, which is renamed to FILE once it is complete and durable; \
            then the file is read again to verify its checksums. An interrupted command leaves FILE.tmp, which the next one \
            overwrites. --timeout applies to finding the leader, and to reading each piece. Creating the snapshot may take \
            longer, as long as the node makes progress within that time.

            With -, the snapshot is written to standard output, and messages to standard error: \
            raft snapshot save - | gzip > backup.gz. If the exit code is not 0, the output is incomplete.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The file to write; - for standard output.") var file: String

    @Option(
        help: ArgumentHelp(
            "Save the state of this node, which need not be the leader but must not be a witness. Use this when there is no leader.",
            valueName: "host:port"))
    var endpoint: String?

    @Flag(help: "Replace an existing file, once the new one is complete.") var replace = false

    @OptionGroup var options: AdminOptions

    func validate() throws {
        do throws(Failure) {
            if let endpoint { try MembersArgument.checkAddress(endpoint, "--endpoint") }
        } catch {
            throw ValidationError(error.message)
        }
    }

    func run() async throws {
        if isStreamed, Console.isOutputTerminal {
            throw Failure(.usage, "standard output is a terminal; name a file, or pipe the output to another program")
        }
        let manifest = try await options.withAdmin(saysWaiting: false) { client, context in
            let node = try await client.retrying(for: options.timeout.duration) {
                guard let endpoint else { return try await Self.leader(client, context) }
                _ = try await client.status(of: endpoint)
                return endpoint
            }
            let status = try await client.status(of: node)
            let label = BackupLabel(time: UTC.now, cluster: status.cluster)
            let revocations = try await client.retrying(for: options.timeout.duration) {
                try await Self.revocations(of: node, client)
            }
            // Open the file first, so that the node does not create a snapshot in vain.
            let writer = try Self.local {
                isStreamed
                    ? try SavedSnapshot.write(label: label, revocations: revocations, Self.stream)
                    : try SavedSnapshot.write(file, replacing: replace, label: label, revocations: revocations)
            }
            defer { writer.abandon() }
            let built =
                endpoint == nil
                ? try await snapshot(of: node, mustBeComplete: true, client)
                : try await anySnapshot(of: node, client)
            return try await Self.copy(
                SnapshotDownload(client, of: node, built.id, timeout: options.timeout.duration), to: writer)
        }
        if !isStreamed { try Self.local { try SavedSnapshot.verify(file, isCopyOf: manifest) } }
        let summary = SnapshotSummary(id: manifest.id, last: manifest.last, byteCount: manifest.byteCount)
        let text =
            switch options.output {
            case .table:
                "saved through \(summary.last) (\(summary.byteCount) bytes, snapshot \(summary.id)) to \(isStreamed ? "standard output" : file)\n"
            case .json: JSON.object([.init("file", .string(file))] + summary.fields).text + "\n"
            }
        if isStreamed {
            Console.error(text, prefix: "", ending: "")
        } else {
            try Console.out(text, orExitWith: .unwritten)
        }
    }

    private func anySnapshot(of node: String, _ client: AdminClient) async throws -> SnapshotSummary {
        let built = try await snapshot(of: node, mustBeComplete: false, client)
        if let status = try? await client.status(of: node) { Self.warnIfIncomplete(built, status) }
        return built
    }

    private func snapshot(of node: String, mustBeComplete: Bool, _ client: AdminClient) async throws -> SnapshotSummary
    {
        do {
            return try await client.triggerSnapshot(
                onceServing: node, mustBeComplete: mustBeComplete, timeout: options.timeout.duration)
        } catch let error as RaftClientError where error.code == .unavailable {
            // The other remedies give up a guarantee, so they are only for a node that says that it lacks a quorum.
            let lacksQuorum = mustBeComplete && error.reason == .node(.unavailable)
            throw Self.unsaved(error.message, advice: lacksQuorum ? Self.quorumAdvice : "or raise --timeout")
        }
    }

    private static let quorumAdvice =
        "raise --timeout, lower `raft member copies` if it waits for a lost zone, or save the state of one node with --endpoint"

    private static func unsaved(_ reason: String, advice: String) -> RaftClientError {
        RaftClientError(.unavailable, "nothing was saved: \(reason). Try again, \(advice)")
    }

    private static func warnIfIncomplete(_ built: SnapshotSummary, _ status: MemberStatus) {
        guard status.last.index > built.last.index, status.leader == nil || status.term != built.last.term else {
            return
        }
        let state = status.leader == nil ? "has no leader" : "has applied nothing from its leader"
        Console.error(
            "the node \(state), and its log ends at \(status.last): the backup lacks the entries after \(built.last), which may be acknowledged writes. `raft recover` and `raft group recover` keep them"
        )
    }

    private var isStreamed: Bool { file == "-" }

    /// Writes to standard output. A closed pipe is an error here, since the backup would be incomplete.
    private static func stream(_ bytes: [UInt8]) throws(RaftError) {
        do throws(Failure) {
            guard try Console.outPart(bytes) else {
                throw Failure(.refused, "the reader of standard output closed the pipe; the snapshot is incomplete")
            }
        } catch {
            throw RaftError(.storage, error.message)
        }
    }

    private static func leader(_ client: some ClusterAdministration, _ context: ClusterContext) async throws -> String {
        let status = try await Status.gather(client, context)
        guard let leader = status.nodes.first(where: { $0.id == status.leader && $0.status?.role == "leader" }) else {
            let ignored = status.nodes.filter { $0.outsider != nil }.compactMap(\.problem).map { "\($0); " }.joined()
            throw RaftClientError(
                .unavailable,
                "\(ignored)\(status.leader.map { "node \($0) leads, but does not answer this client" } ?? "there is no leader"); raise --timeout, or save the state of one node with --endpoint"
            )
        }
        return leader.answeredAt ?? leader.address
    }

    private static func revocations(of node: String, _ client: AdminClient) async throws -> BackupRevocations {
        let bytes = try await client.readRevocations(of: node)
        guard let revocations = BackupRevocations(decoding: bytes) else {
            throw RaftClientError(.unavailable, "the revocations of \(node) changed while they were read; try again")
        }
        return revocations
    }

    /// Copies the snapshot, and returns its manifest.
    private static func copy(
        _ download: SnapshotDownload, to writer: any SnapshotCopier
    ) async throws -> EncodedManifest {
        var download = download
        let progress = ProgressLine()
        var manifest: EncodedManifest?
        while let piece = try await download.nextEncoded() {
            manifest = piece.manifest
            try local { try writer.write(piece.bytes[...]) }
            progress.show("read \(writer.byteCount) of \(piece.manifest.byteCount) bytes")
        }
        progress.end()
        guard let manifest else { throw Failure(.refused, "nothing was read") }
        try local { try writer.commit(copying: manifest) }
        return manifest
    }

    /// Runs local work, and converts its errors to a ``Failure``.
    private static func local<Result>(_ body: () throws -> Result) throws -> Result {
        do { return try body() } catch {
            guard case .exists(let path)? = (error as? RaftError)?.cause as? FileProblem else {
                throw Failure(.refused, "\(error)")
            }
            throw Failure(.refused, "the file \(path) already exists; name another, or replace it with --replace")
        }
    }
}
