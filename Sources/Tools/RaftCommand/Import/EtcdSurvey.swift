internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValueModel

/// What an import would copy.
struct EtcdSurvey: Hashable, Sendable {
    struct Problem: Hashable, Sendable {
        var key: [UInt8]
        var reason: String
    }

    var revision: Int64 = 0
    var keyCount = 0
    var byteCount = 0
    var leaseCount = 0
    /// The number of keys that the cluster does not accept, and the first of them.
    var problemCount = 0
    var problems: [Problem] = []
    /// The number of keys that the cluster already has in the same range.
    var presentCount: UInt64 = 0
    /// Whether the import may change those keys.
    var replaces = false
    var permissions: ImportPermissions?
    static let maximumProblems = 100

    /// Adds a page of etcd.
    mutating func add(_ entries: [EtcdKeyValue], _ limits: ImportLimits, _ leases: inout Set<Int64>) {
        for entry in entries {
            keyCount += 1
            byteCount += entry.key.count + entry.value.count
            if entry.lease != 0, leases.insert(entry.lease).inserted { leaseCount += 1 }
            guard let reason = limits.problem(entry) else { continue }
            problemCount += 1
            if problems.count < Self.maximumProblems { problems.append(Problem(key: entry.key, reason: reason)) }
        }
    }

    var text: String {
        func count(_ count: some BinaryInteger, _ what: String) -> String { "\(count) \(what)\(count == 1 ? "" : "s")" }
        var lines = [
            "etcd has \(count(keyCount, "key")) with \(count(byteCount, "byte")) and \(count(leaseCount, "lease")) at revision \(revision)"
        ]
        if presentCount > 0 {
            let present = "this cluster already has \(count(presentCount, "key")) in the same range"
            let fate = "overwritten, or removed if etcd does not have them"
            lines.append(
                replaces
                    ? "\(present); they will be \(fate)"
                    : "\(present); the import needs --replace: they are then \(fate)")
        }
        if problemCount > 0 {
            lines.append("\(problemCount) of \(count(keyCount, "key")) of etcd cannot be copied to this cluster:")
            lines += problems.map { "  \(ImportLimits.shown($0.key)): \($0.reason)" }
            if problems.count < problemCount { lines.append("  and \(problemCount - problems.count) more") }
        } else if keyCount > 0 {
            lines.append("this cluster accepts every key of etcd")
        }
        lines.append("nothing was written, because this was a dry run")
        return lines.joined(separator: "\n") + "\n"
    }

    var json: JSON {
        .object(
            [
                .init("revision", .number(UInt64(clamping: revision))), .init("keys", .number(UInt64(keyCount))),
                .init("bytes", .number(UInt64(byteCount))), .init("leases", .number(UInt64(leaseCount))),
                .init("present", .number(presentCount)), .init("oversized", .number(UInt64(problemCount))),
                .init(
                    "problems",
                    .array(problems.map { .object([JSON.bytes("key", $0.key), .init("reason", .string($0.reason))]) })),
            ] + (permissions.map { [JSON.Field("permissions", $0.json)] } ?? []))
    }
}

extension EtcdImport {
    /// Reads all keys of etcd, and changes nothing.
    func survey() async throws -> EtcdSurvey {
        let present = try await target.read(KeyQuery(settings.range, limit: 0, includesCount: true)).count ?? 0
        while true {
            do {
                return try await connected { connection in
                    var survey = EtcdSurvey(presentCount: present, replaces: self.settings.replaces)
                    var leases: Set<Int64> = []
                    var pages = SourcePages(self.settings.range)
                    var next: [UInt8]? = self.settings.range.from
                    var nextReport = self.clock.now + .seconds(1)
                    while let start = next {
                        let page = try await pages.read(from: start, connection, timeout: self.settings.pageTimeout)
                        survey.add(page.entries, self.settings.limits, &leases)
                        next = page.next
                        guard self.clock.now >= nextReport else { continue }
                        self.report("read \(survey.keyCount) of \(pages.totalCount) keys")
                        nextReport = self.clock.now + .seconds(1)
                    }
                    survey.revision = pages.revision
                    return survey
                }
            } catch let restart as Restart {
                report("\(restart.reason); reading all keys again")
            }
        }
    }
}
