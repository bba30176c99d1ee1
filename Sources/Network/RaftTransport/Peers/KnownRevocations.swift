internal import Raft

/// The revocations of all listeners of a process, in the forms that it sends, stores and reports.
///
/// It is computed when they change, so reading it costs an event loop nothing.
package struct KnownRevocations: Sendable {
    /// The lists to pass on, as PEM.
    package private(set) var lists: [UInt8] = []
    /// Changes with the lists, and with the authorities, which decide what this process takes.
    private(set) var version: UInt64 = 0
    package private(set) var serials = RevokedSerials()
    private(set) var report = RevocationReport()
    /// The digests of the trusted authorities, and of the two parts of the report.
    package private(set) var authorityDigest = ""
    package private(set) var listedDigest = RevokedSerials().digest
    package private(set) var totalDigest = RevokedSerials().digest

    mutating func update(from contexts: [TLSContext]) {
        var texts: [[UInt8]] = []
        var newReport = RevocationReport()
        serials = RevokedSerials()
        for context in contexts {
            let set = context.revocations.withLock { $0 }
            for text in [set.shared.text, set.unverified.text] where !texts.contains(text) { texts.append(text) }
            serials.formUnion(set.serials)
            newReport.formUnion(context.revocationReport.withLock { $0 })
        }
        lists = texts.reduce([], +)
        let contents = contexts.map(\.current.contents)
        version = StableHash.fnv(lists + contents.flatMap(\.signers).map(\.fingerprint).joined().utf8) | 1
        authorityDigest = SetDigest.text(of: Set(contents.flatMap(\.authorities).map(\.keyHash)))
        guard newReport != report else { return }
        report = newReport
        listedDigest = report.listed.digest
        totalDigest = report.all == report.listed ? listedDigest : report.all.digest
    }
}
