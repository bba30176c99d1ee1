public import Raft

/// A certificate, its key, and the trusted authorities: everything that TLS connections need.
///
/// Only TLS 1.3 is accepted, unless ``TLSFiles/acceptsTLS12`` is set. Both sides always present a certificate. Sessions
/// are never resumed, so each connection is fully checked (curl CVE-2016-5419, nginx CVE-2025-23419 and similar bugs
/// were resumptions that skipped the check).
///
/// The files can be reloaded while connections are open, see ``reload()``.
public final class TLSContext: Sendable {
    /// This side's identity, from the certificate. It never changes, whatever the files contain later.
    public let principal: Principal
    let files: TLSFiles
    /// The revocation lists that an earlier run has known, as PEM.
    let keptLists: [UInt8]
    /// Whether the lists in the CA file and the kept ones are ignored.
    private let admitsRevoked: Bool

    private struct State {
        var material: TLSMaterial
        /// The files of the last load, usable or not.
        var watched: [WatchedFile]
        var reloadCount = 0
        var failureCount = 0
        var lastFailure: String?
        var droppedCount = 0
        /// When the next certificate or list in the files becomes valid; nil if all were at the last load.
        var validFrom: Int64?
        /// Whether lists have arrived since the last load, which may renew those in the file.
        var hasNewLists = false
    }
    /// Event loops take this lock, so a change is made on a copy.
    let revocations: Locked<RevocationSet>
    let revocationReport: Locked<RevocationReport>
    /// Held while the next value of one of those two is computed.
    private let revising = CriticalSection()
    /// Called when the revocations or the authorities may have changed, on the thread that has changed them.
    let onRevision = LockedFunction<Void>()
    private let state: Locked<State>
    /// Held while files are read, so that the result of the later of two reloads is kept.
    private let loading = CriticalSection()
    let live = LiveConnections()
    let recentCertificates = Locked(RecentCertificates())
    /// Set by ``SelfFence``.
    let fenceCause = Locked<String?>(nil)

    /// - Throws: `RaftError.Code.transport`, naming the file, what is wrong with it, and what to do.
    public convenience init(_ files: TLSFiles) throws(RaftError) {
        try self.init(files.resolved(in: WorkingDirectory()), keptLists: [])
    }

    /// - Parameter admitsRevoked: only for the client that brings revoked members their list.
    package init(
        _ files: TLSFiles, keptLists: [UInt8], keptSerials: RevokedSerials = RevokedSerials(),
        admitsRevoked: Bool = false
    ) throws(RaftError) {
        var reading = TLSReading(files)
        var known = RevocationSet()
        known.remember(keptSerials)
        if !admitsRevoked { reading.merge(with: &known, and: keptLists) }
        revocations = Locked(known)
        let checked = try TLSCheck(reading.complete(), files, runningAs: nil)
        guard checked.problems.isEmpty else { throw RaftError(problems: checked.problems.map(\.text)) }
        let material = try TLSMaterial(files, checked)
        self.files = files
        self.keptLists = keptLists
        self.admitsRevoked = admitsRevoked
        revocationReport = Locked(RevocationReport(known, material))
        principal = material.principal
        state = Locked(State(material: material, watched: reading.watched))
    }

    /// - Parameters: paths of PEM files: the certificate followed by the intermediates up to its authority, its key,
    ///   and the trusted authorities. The key must not be readable by group or others.
    /// - Throws: `RaftError.Code.transport`, naming the file, what is wrong with it, and what to do.
    public convenience init(certificate: String, key: String, ca: String) throws(RaftError) {
        try self.init(TLSFiles(certificate: certificate, key: key, ca: ca))
    }

    var current: TLSMaterial { state.withLock { $0.material } }

    var reloadCount: Int { state.withLock { $0.reloadCount } }

    var watched: [WatchedFile] { state.withLock { $0.watched } }

    /// The contents of the certificate, for status and logs.
    package var certificate: CertificateInfo { current.certificate }

    /// Returns why a member with this earlier certificate, in PEM, would not load the present one; nil if it would.
    package func objection(toReplacing earlier: String) -> String? {
        let chain = try? X509Certificate.all(in: Array(earlier.utf8), path: "", .certificate)
        return current.objection(toReplacing: chain ?? [], files)
    }

    /// The reason if a list has revoked this side's own certificate.
    var listedOwnRevocation: String? {
        let material = current
        return material.ownRevocation ?? revocations.withLock { $0 }.refusal(of: material.chain)?.text
    }

    /// The expiry times of the loaded files, and the results of reloads.
    package var status: TLSStatus {
        let state = state.withLock { $0 }
        let trust = state.material.trust
        let known = revocations.withLock { $0 }
        // Only members keep lists and pass them on.
        let limits = principal.role == .peer ? known.warnings(besides: trust.lists ?? []) : []
        return TLSStatus(
            principal: principal, notBefore: state.material.certificate.notBefore,
            notAfter: state.material.certificate.notAfter,
            authorityNotAfter: trust.authorities.map(\.notAfter).filter { $0 > UTC.now }.min() ?? 0,
            listNextUpdate: trust.lists?.compactMap(\.nextUpdate).min(),
            revokedCount: revocationReport.withLock { $0.all.count },
            reloadCount: state.reloadCount, failureCount: state.failureCount, lastFailure: state.lastFailure,
            droppedCount: state.droppedCount,
            ownRevocation: listedOwnRevocation ?? fenceCause.withLock { $0 },
            warnings: state.material.identities.warnings + limits + known.skippedLists.abridged(to: 4),
            skippedListCount: known.skippedLists.count,
            validities: Validity.relevant(state.material.validities, now: UTC.now),
            chain: CertificateID.all(in: state.material.chain))
    }

    /// Reloads the files. Uses the valid ones for every new connection, then checks every open
    /// connection again and closes those whose other side would no longer be accepted: revoked ones immediately, others
    /// after half a second in which they can finish open calls.
    ///
    /// Blocks while files are read and certificates are verified, which takes about 0.2 ms per connection.
    ///
    /// - Returns: the closed connections.
    /// - Throws: `RaftError.Code.transport` if a file cannot be used. Its earlier contents stay in use, and the other
    ///   files are loaded.
    public func reload() throws(RaftError) -> [DroppedConnection] {
        let (dropped, failure) = load()
        if let failure { throw failure }
        return dropped ?? []
    }

    /// - Returns: the closed connections, or nil if nothing was loaded; and what is wrong with the files.
    func load() -> (dropped: [DroppedConnection]?, failure: RaftError?) {
        loading.withLock {
            let old = current
            state.withLock { $0.hasNewLists = false }
            var reading = TLSReading(files, after: old.contents)
            if !admitsRevoked { revise { reading.merge(with: &$0) } }
            let dates = (reading.contents.pair?.chain.map(\.notBefore) ?? []) + reading.listDates
            let validFrom = dates.filter { $0 >= UTC.now }.min()
            let reload = TLSReload(reading, files, replacing: old)
            state.withLock {
                $0.validFrom = reload.failure == nil ? nil : validFrom
                $0.watched = reading.watched
                $0.material = reload.material ?? old
                $0.reloadCount += reload.material == nil ? 0 : 1
                $0.failureCount += reload.failure == nil ? 0 : 1
                $0.lastFailure = reload.failure?.message
            }
            let dropped = reload.material.map { live.drop($0.expulsion) }
            state.withLock { $0.droppedCount += dropped?.count ?? 0 }
            let revoked = applyRevocations()
            return (dropped.map { $0 + revoked }, reload.failure)
        }
    }

    /// Takes the lists that a trusted authority has signed, and closes the connections that they revoke. Blocks for a time
    /// that grows with the lists.
    ///
    /// - Parameter text: PEM with the intermediates that may have signed them.
    /// - Returns: the number of such lists, and the closed connections.
    func learn(_ lists: [RevocationList], with text: [UInt8] = []) -> (count: Int, dropped: [DroppedConnection]) {
        let signers = ListSigners(current.contents.signers, and: text)
        var count = 0
        let isNew = revise { count = $0.add(lists, signedBy: signers) }
        guard isNew else { return (count, []) }
        if files.crl != nil { state.withLock { $0.hasNewLists = true } }
        return (count, applyRevocations())
    }

    /// See ``RevocationSet/remember(_:)``.
    func remember(_ kept: RevokedSerials) -> [DroppedConnection] {
        revise { $0.remember(kept) } ? applyRevocations() : []
    }

    /// Returns whether anything has changed.
    @discardableResult
    private func revise(_ change: (inout RevocationSet) -> Void) -> Bool {
        revising.withLock {
            let old = revocations.withLock { $0 }
            var new = old
            change(&new)
            revocations.withLock { $0 = new }
            return new.serials.count != old.serials.count || new.shared.text != old.shared.text
        }
    }

    /// Closes the connections of revoked certificates, and then brings the status up to date.
    private func applyRevocations() -> [DroppedConnection] {
        let known = revocations.withLock { $0 }
        let dropped = live.drop { known.refusal(of: $0.verified).map { Expulsion(reason: $0.text, isSudden: true) } }
        state.withLock { $0.droppedCount += dropped.count }
        revising.withLock {
            let report = RevocationReport(revocations.withLock { $0 }, current)
            _ = revocationReport.withLock { exchange(&$0, with: report) }
        }
        onRevision(())
        return dropped
    }

    /// The lines of the identities file that are in use, without comments and extra spaces.
    package var identityRules: Set<String> { current.contents.ruleLines }

    var hasNewLists: Bool { state.withLock { $0.hasNewLists } }

    /// Whether a certificate has become valid since it was refused. Its issuer's clock may be ahead.
    func isReloadDue(now: Int64) -> Bool { state.withLock { $0.validFrom }.map { $0 < now } ?? false }

    /// Reloads the files if they have changed. If they cannot be used, for example while they are replaced, the earlier
    /// ones stay in use.
    package func reloadIfChanged() {
        // A certificate that was not valid yet may be valid now.
        let hasFailed = state.withLock { $0.lastFailure != nil }
        if hasFailed || watched.contains(where: { FileStamp($0.path) != $0.stamp }) { _ = load() }
    }

    /// The wall-clock time that certificates are checked against, in seconds since 1970-01-01 UTC.
    package static var now: Int64 { UTC.now }

    /// Closes connections whose certificates have expired since they were opened.
    func dropExpired() -> [DroppedConnection] {
        let now = UTC.now
        let dropped = live.drop { connection in
            guard connection.validUntil < now else { return nil }
            return Expulsion(
                reason:
                    "certificate \(connection.leaf.serial) or one above it expired at \(UTC.text(connection.validUntil))",
                isSudden: false)
        }
        if !dropped.isEmpty { state.withLock { $0.droppedCount += dropped.count } }
        return dropped
    }
}

/// A connection that was closed because the other side's certificate is no longer accepted.
public struct DroppedConnection: Hashable, Sendable {
    /// The identity of the other side.
    public let principal: Principal
    public let reason: String
}

/// The expiry times of a side's certificate, authorities and revocation lists, and the results of its reloads.
package struct TLSStatus: Hashable, Sendable {
    package var principal: Principal
    /// Seconds since 1970-01-01 UTC, like all times here.
    package var notBefore: Int64
    package var notAfter: Int64
    /// The earliest expiry among the unexpired authorities in the CA file; 0 when all have expired.
    package var authorityNotAfter: Int64
    /// When the first revocation list must be renewed; nil without lists.
    package var listNextUpdate: Int64?
    package var revokedCount: Int
    package var reloadCount: Int
    package var failureCount: Int
    /// The reason why the last reload failed; nil if it succeeded.
    package var lastFailure: String?
    /// The number of connections closed because of a reload or an expired certificate.
    package var droppedCount: Int
    /// The reason if this side's own certificate was revoked; nil otherwise.
    package var ownRevocation: String?
    /// Settings that work, but trust more or less than the operator may think.
    package var warnings: [String] = []
    /// The number of warnings about revocation lists that cannot count.
    package var skippedListCount = 0
    /// Everything whose expiry matters: this side's chain, the authorities and the lists.
    package var validities: [Validity] = []
    /// The certificates whose revocation would shut this side out.
    package var chain: [CertificateID] = []

    /// Problems that need an operator's attention; nil when there are none.
    package func problem(now: Int64) -> String? {
        var problems = [
            ownRevocation.map { "its own \($0)" }, lastFailure.map { "it kept its old certificates: \($0)" },
        ]
        for validity in validities.filter({ $0.level(now: now) > 0 }).prefix(8) {
            problems.append(validity.text(of: "its", now: now))
        }
        if authorityNotAfter == 0 { problems.append("every authority in its CA file has expired") }
        let told = problems.compactMap { $0 } + warnings
        return told.isEmpty ? nil : told.joined(separator: "; ")
    }

    /// The whole days until a moment, rounded down; negative once it has passed.
    package static func days(until moment: Int64, from now: Int64) -> Int {
        let seconds = Int128(moment) - Int128(now)
        return Int(seconds / 86_400) - (seconds % 86_400 < 0 ? 1 : 0)
    }
}
