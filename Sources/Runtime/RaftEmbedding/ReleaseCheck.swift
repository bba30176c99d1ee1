internal import RaftStorage

/// Compares a program with the one that has last run on its data, and with those of other hosts.
struct ReleaseCheck: Sendable {
    private static let patience = Duration.seconds(2)

    private let outline: ReleaseOutline
    private let encoded: [UInt8]
    private let earlier: [UInt8]?
    private let settings: ProcessSettings
    private let logger: Logger

    /// Blocks.
    init<Node: ServingNode>(
        of _: Node.Type, initial: Node.Replicated?, _ settings: ProcessSettings, logger: Logger
    ) {
        outline = Node.outline(initial: initial, version: settings.node.applicationVersion, build: Release.build ?? "")
        (encoded, self.settings, self.logger) = (outline.encoded, settings, logger)
        do { earlier = try ReleaseFile(in: settings.directory).read() } catch {
            earlier = nil
            logger.warning("this start does not compare the program with the last one: \(error.message)")
        }
    }

    func compareWithEarlier(hasData: Bool) throws(RaftError) {
        try judge(outline.flaws(after: earlier, hasData: hasData), "this program has a fault", remedy: "Correct it")
        guard let earlier, earlier != encoded else { return }
        try judge(
            outline.objections(to: earlier) ?? [], "this program does not fit the last one on \(settings.directory)",
            remedy:
                "Nothing was changed, so that one still starts. Use optional properties without a value, and a migration. To start all the same, set acceptsChangedReplay, or remove the file `release`"
        )
    }

    /// Asks the listed hosts, unless this program has run here before: a host must be able to start again, whatever runs
    /// beside it. One that does not answer, or is too old for the question, does not count.
    func compareWithHosts(on wire: HostWire) async throws(RaftError) {
        guard earlier != encoded else { return }
        let others = await withTaskGroup(of: (NodeID, [UInt8]?).self) { group in
            for (host, address) in settings.hosts where host != settings.node.id {
                group.addTask { (host, await Self.outline(of: host, at: address, wire)) }
            }
            return await group.reduce(into: [NodeID: [UInt8]]()) { $0[$1.0] = $1.1 }
        }
        for (host, other) in others.sorted(by: { $0.key < $1.key }) where other != encoded {
            try judge(
                outline.objections(to: other) ?? [], "this program does not fit that of host \(host)",
                remedy:
                    "Use optional properties without a value, and a migration. To start all the same, set acceptsChangedReplay"
            )
        }
    }

    private static func outline(of host: NodeID, at address: String, _ wire: HostWire) async -> [UInt8]? {
        guard let connection = try? await wire.connect(to: host, at: address, timeout: patience) else { return nil }
        let answer = await connection.callMember(HostMethods.release, [], timeout: patience)
        await connection.close()
        return try? ReleaseResponse(decoding: answer.get()).outline
    }

    /// Answers ``HostMethods/release``.
    @Sendable func serve(_ call: ServerCall) { call.respond(ReleaseResponse(outline: encoded).encoded) }

    /// Records this program for the next start. Blocks.
    func accept() {
        guard earlier != encoded else { return }
        do { try ReleaseFile(in: settings.directory).write(encoded) } catch {
            logger.warning("cannot record this program for the check at the next start: \(error.message)")
        }
    }

    private func judge(_ objections: [ReleaseOutline.Objection], _ finding: String, remedy: String) throws(RaftError) {
        if let warning = try objections.judge(finding, remedy: remedy, settings.node) { logger.warning("\(warning)") }
    }
}
