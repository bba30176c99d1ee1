internal import Raft

/// Checks that the parts of ``TLSContents`` fit together. A start and a reload use the same check.
struct TLSCheck {
    struct Problem {
        let text: String
        /// Equal for two problems with the same cause.
        let cause: String

        init(_ text: String, cause: String? = nil) { (self.text, self.cause) = (text, cause ?? text) }
    }

    let contents: TLSContents
    let trust: TrustStore
    private(set) var identities: Identities
    private(set) var principal: Principal?
    /// The verified chain above this side's certificate.
    private(set) var issuers: [X509Certificate] = []
    private(set) var ownRevocation: String?
    private(set) var problems: [Problem]

    /// - Parameter running: the identity in use; nil at a start.
    init(_ contents: TLSContents, _ files: TLSFiles, runningAs running: Principal?) throws(RaftError) {
        self.contents = contents
        let lists = Self.checkLists(contents, files)
        problems = lists.problems
        trust = try TrustStore(contents.authorities, lists: lists.usable, files.revocation)
        identities = Identities(files, contents)
        guard let chain = contents.pair?.chain else { return }
        checkTime(chain[0], files.certificate)
        try checkChain(chain[0], above: Array(chain.dropFirst()), files, isRunning: running != nil)
        checkIdentity(chain[0], files.certificate, running)
        if principal?.role == .peer { identities = Identities(files, contents, member: issuers) }
    }

    private mutating func note(_ text: String, cause: String? = nil) {
        let problem = Problem(text, cause: cause)
        if !problems.contains(where: { $0.cause == problem.cause }) { problems.append(problem) }
    }

    private mutating func checkTime(_ leaf: X509Certificate, _ file: String) {
        switch leaf.validityNow {
        case 0: break
        case ..<0:
            note(
                "certificate \(file) is not valid yet (from \(UTC.text(leaf.notBefore)) on); check this machine's clock"
            )
        default:
            note(
                "certificate \(file) expired (at \(UTC.text(leaf.notAfter))); renew it with `raft cert rotate` or `raft bundle update --renew`"
            )
        }
    }

    private mutating func checkChain(
        _ leaf: X509Certificate, above: [X509Certificate], _ files: TLSFiles, isRunning: Bool
    ) throws(RaftError) {
        func text(_ refusal: TrustStore.Refusal) -> String {
            "CA file \(files.ca)\(files.crl.map { " with revocation lists \($0)" } ?? "") does not verify certificate \(files.certificate) of issuer \(leaf.issuer): \(refusal.text); give the CA that issued it"
        }
        // OpenSSL stops at the first error, so dates and lists are checked apart from the origin.
        let withoutLists = try TrustStore(contents.authorities, lists: nil, files.revocation)
        var origin = withoutLists.verify(leaf, chain: above, as: nil, ignoresTime: false)
        if let refusal = origin.refusal, refusal.isOfTime {
            if leaf.validityNow == 0 { note(text(refusal)) }
            origin = withoutLists.verify(leaf, chain: above, as: nil, ignoresTime: true)
        }
        issuers = origin.issuers
        if let refusal = origin.refusal { return note(text(refusal)) }
        guard trust.lists != nil, let refusal = trust.refusal(of: leaf, chain: above, as: nil), !refusal.isOfTime
        else { return }
        if refusal.isRevoked, isRunning {
            ownRevocation = "certificate file \(files.certificate): \(refusal.text)"
        } else {
            note(text(refusal), cause: Self.listCause(refusal.issuer))
        }
    }

    private mutating func checkIdentity(_ leaf: X509Certificate, _ file: String, _ running: Principal?) {
        do throws(RaftError) {
            let found = try identities.identify(leaf) { issuers }.principal
            if let running, running != found {
                return note(
                    "certificate file \(file) now names \(found), but this process runs as \(running): an identity cannot change at run time; install a certificate for \(running)"
                )
            }
            principal = found
        } catch {
            note("certificate file \(file): \(error.message)")
        }
    }

    private static func listCause(_ authority: String) -> String { "no current list of \(authority)" }

    /// Finds lists that their authority did not sign and, with ``RevocationPolicy/failClosed``, authorities without a
    /// current list. Reporting this immediately is better than refusing every connection later.
    private static func checkLists(
        _ contents: TLSContents, _ files: TLSFiles
    ) -> (usable: [RevocationList]?, problems: [Problem]) {
        guard let path = files.crl, let all = contents.currentLists else { return (nil, []) }
        let signed = contents.authorities.map { authority in
            (authority: authority, lists: all.filter { $0.isSigned(by: authority) })
        }
        var (usable, problems) = ([RevocationList](), [Problem]())
        for list in all {
            let namesakes = signed.filter { list.isNamed(after: $0.authority) }
            let sound = namesakes.flatMap(\.lists)
            let isAltered = !sound.contains { $0 === list } && list.isAltered(among: contents.authorities)
            if !isAltered, namesakes.isEmpty || sound.contains(where: { $0 === list }) {
                usable.append(list)
            } else if isAltered || sound.isEmpty {
                // If another list with this issuer name is valid, this one belongs to a former authority of the same
                // name that is no longer trusted, and is ignored.
                problems.append(
                    Problem(
                        "revocation list of \(list.issuer) in \(path) was not signed by the authority of that name in \(files.ca); fetch both files again"
                    ))
            }
        }
        guard files.revocation == .failClosed else { return (usable, problems) }
        for (authority, lists) in signed where authority.isCA {
            guard let newest = lists.max(by: { $0.lastUpdate < $1.lastUpdate }) else {
                problems.append(
                    Problem(
                        "\(path) holds no revocation list of authority \(authority.subject) (SHA-256 \(authority.fingerprint)), which is in \(files.ca); create one with `raft cert revoke`, or accept its absence with the policy \(RevocationPolicy.failOpen.rawValue)",
                        cause: listCause(authority.subject)))
                continue
            }
            if let end = newest.nextUpdate, end <= UTC.now {
                problems.append(
                    Problem(
                        "the revocation list of authority \(authority.subject) in \(path) is past its next update (\(UTC.text(end))); renew it with `raft cert revoke`, or accept an outdated list with the policy \(RevocationPolicy.failOpen.rawValue)",
                        cause: listCause(authority.subject)))
            }
        }
        return (usable, problems)
    }
}
