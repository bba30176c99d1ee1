internal import RaftProtocol

/// Compares what should be the same on all members.
struct SafeguardView {
    /// Those that have answered.
    let members: [(id: NodeID, safeguards: Safeguards?)]

    /// `generation ID`; nil unless all members that have one agree.
    var generationLine: String? {
        let ids = Set(members.compactMap(\.safeguards?.generation))
        guard let id = ids.first, ids.count == 1 else { return nil }
        return "generation \(Self.text(ofGeneration: id))"
    }

    /// Says that nobody is set to make regular backups; nil if somebody is, or if only witnesses answer.
    var missingBackupsLine: String? {
        guard Set(members.compactMap(\.safeguards?.backups)) == [Safeguards.noBackups] else { return nil }
        return "no member that answers makes regular backups; set RAFT_BACKUP or --backup"
    }

    static func text(ofGeneration id: UInt64) -> String {
        String(id, radix: 16) + (Succession.isDrill(id) ? ", a drill" : "")
    }

    static func json(ofGeneration id: UInt64?) -> JSON { .string(id.map { String($0, radix: 16) }) }

    var notes: [String] {
        let subjects: [(name: String, value: (Safeguards) -> String?)] = [
            ("generations", { $0.generation.map(Self.text(ofGeneration:)) }), ("trusted authorities", \.authorities),
            ("revocations", \.revocations), ("identity rules", \.identities), ("audit files", \.audit),
            ("backups", \.backups),
        ]
        var notes = subjects.compactMap { name, value in difference(in: value).map { "the \(name) differ: \($0)" } }
        if difference(in: \.revocations) == nil, let counts = difference(in: \.allRevocations) {
            notes.append(
                "only some members remember revocations that later lists have dropped, as is usual for expired certificates: \(counts)"
            )
        }
        return notes.map { MemberText.escaped($0) }
    }

    /// Says which members have which value; nil if all that have one agree.
    private func difference(in value: (Safeguards) -> String?) -> String? {
        var holders: [String: [NodeID]] = [:]
        for (id, safeguards) in members {
            if let text = safeguards.flatMap(value) { holders[text, default: []].append(id) }
        }
        guard holders.count > 1 else { return nil }
        return holders.sorted { $0.value[0] < $1.value[0] }.map { "\($0.key) on \($0.value.named)" }.joined(
            separator: "; ")
    }
}

extension AdminClient {
    /// Prints a warning if the administrator's own certificate, or its authority, expires soon.
    func warnOfExpiry() {
        guard let tls = router.tls, let problem = tls.status.problem(now: TLSContext.now) else { return }
        Console.error("\(tls.principal), the administrator in the context file: \(problem)")
    }
}
