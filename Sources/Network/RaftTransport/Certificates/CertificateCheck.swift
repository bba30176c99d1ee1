internal import COpenSSL
package import Raft

/// Checks a certificate without a connection, by the same rules that connections apply.
package struct CertificateCheck: Sendable {
    /// One rule, and how the certificate breaks it; nil if it complies.
    package struct Finding: Hashable, Sendable {
        package let rule: String
        package let problem: String?
    }

    /// The CA file of the node that the certificate is checked for.
    package var ca: String
    package var crl: String?
    package var revocation: RevocationPolicy
    package var cluster: String
    /// The purpose of the connection, and the roles that may use it.
    package var purpose: Purpose
    package var roles: Set<Role>
    package var otherRoles: Set<CertificateRole> = []
    private var allRoles: Set<CertificateRole> { roles.adding(otherRoles) }
    /// The node that the certificate must belong to; nil for any.
    package var node: NodeID?
    /// The path of the node's ``IdentityFile``, if it has one.
    package var identities: String?
    /// Further lists, as PEM, that count like those in the CA file.
    package var keptLists: [UInt8] = []

    package init(
        ca: String, crl: String? = nil, revocation: RevocationPolicy = .failClosed, cluster: String, purpose: Purpose,
        roles: Set<Role>, node: NodeID? = nil
    ) {
        self.ca = ca
        self.crl = crl
        self.revocation = revocation
        self.cluster = cluster
        self.purpose = purpose
        self.roles = roles
        self.node = node
    }

    /// Checks the certificate in a PEM file, and the intermediates that follow it.
    ///
    /// `key` is the file with the certificate's key, if that should be checked too.
    /// - Throws: `RaftError.Code.transport` when the CA file, the revocation lists or the rules cannot be read.
    package func findings(_ certificate: String, key: String? = nil) throws(RaftError) -> [Finding] {
        var reading = TLSReading(files, readsPair: false)
        var revocations = RevocationSet()
        reading.merge(with: &revocations, and: keptLists)
        let contents = try reading.complete()
        let authorities = contents.authorities
        let chain: [X509Certificate]
        do throws(RaftError) {
            chain = try X509Certificate.all(
                in: SecureFile.read(certificate, .certificate), path: certificate, .certificate)
        } catch {
            return [Finding(rule: "is a certificate", problem: error.message)]
        }
        let leaf = chain[0]
        let above = Array(chain.dropFirst())
        var findings = [Finding(rule: "is a certificate", problem: nil)]
        func note(_ rule: String, _ problem: String?) { findings.append(Finding(rule: rule, problem: problem)) }

        if let key { note("has its key, accessible only to its owner", Self.problem(of: key, leaf)) }
        let trust = try TrustStore(authorities, lists: nil, revocation)
        let now = trust.refusal(of: leaf, chain: above, as: nil)
        note("is within its validity period", now.flatMap { $0.isOfTime ? $0.text : nil })
        let origin = trust.refusal(of: leaf, chain: above, as: nil, ignoresTime: true)
        note("comes from an authority in the CA file", origin?.text)
        // A node acts both as server and as client.
        for side in allRoles == [.peer] ? [TrustStore.Side.client, .server] : [.client] {
            let refusal = trust.refusal(of: leaf, chain: above, as: side, ignoresTime: true)
            note(
                side == .client ? "may be used by a client" : "may be used by a server",
                refusal.flatMap { $0.code == X509_V_ERR_INVALID_PURPOSE ? $0.text : nil })
        }
        if contents.lists != nil || !revocations.isEmpty {
            let strict = try TrustStore(authorities, lists: contents.currentLists, revocation)
            // Problems that exist without revocation lists are already reported.
            let refusal = origin == nil ? strict.refusal(of: leaf, chain: above, as: nil) : nil
            let revoked = revocations.refusal(of: [leaf] + trust.issuers(of: leaf, chain: above))
            note(
                "is not revoked, according to a current list",
                (revoked ?? refusal).flatMap { $0.isOfTime ? nil : $0.text })
        }
        let principal: Principal
        let rules = Identities(files, contents)
        guard rules.mistakes.isEmpty else { throw RaftError(problems: rules.mistakes) }
        do throws(RaftError) {
            let found = try rules.identify(leaf) { trust.issuers(of: leaf, chain: above) }
            principal = found.principal
            note("names exactly one identity", nil)
            // The node's own certificate is unknown here.
            let stranger = Identities(files, contents, member: [])
            if (try? stranger.identify(leaf) { trust.issuers(of: leaf, chain: above) }) == nil {
                note("needs a node with a certificate of the same authority, which has no scope", nil)
            }
            if let rule = found.rule, let identities { note("is \(principal) by \(rule) of \(identities)", nil) }
        } catch {
            note("names exactly one identity", error.message)
            return findings
        }
        note(
            "is of cluster \(cluster)",
            principal.cluster == cluster
                ? nil
                : "it names cluster \(principal.cluster); issue one for raft://\(cluster)/\(principal.certificateRole)/…"
        )
        let wanted = allRoles.map(\.rawValue).sorted().joined(separator: " or ")
        note(
            "has a role for \(purpose.rawValue)",
            allRoles.contains(principal.certificateRole)
                ? nil : "it names role \(principal.certificateRole); \(purpose.rawValue) is for \(wanted)")
        if let node {
            note(
                "is node \(node)'s",
                principal.node == node ? nil : "it names \(principal); issue one for raft://\(cluster)/peer/\(node)")
        }
        return findings
    }

    /// Returns the role of the certificate in a PEM file; nil if it has no identity.
    package func role(of certificate: String) -> CertificateRole? {
        guard let contents = withoutLists, let chain = try? X509Certificate.read(certificate, .certificate),
            let trust = try? TrustStore(contents.authorities, lists: nil, revocation)
        else { return nil }
        return try? Identities(files, contents).identify(chain[0]) {
            trust.issuers(of: chain[0], chain: Array(chain.dropFirst()))
        }.principal.certificateRole
    }

    /// The warnings that a node with these files would log.
    package var warnings: [String] {
        var reading = TLSReading(files, readsPair: false)
        var revocations = RevocationSet()
        reading.merge(with: &revocations)
        return (withoutLists.map { Identities(files, $0, member: []).warnings } ?? []) + revocations.skippedLists
    }

    private var files: TLSFiles {
        var files = TLSFiles(certificate: "", key: "", ca: ca, crl: crl, revocation: revocation)
        files.identities = identities.map { IdentityFile($0, cluster: cluster) }
        return files
    }

    private var withoutLists: TLSContents? {
        var files = files
        files.crl = nil
        return try? TLSReading(files, readsPair: false).complete()
    }

    private static func problem(of key: String, _ leaf: X509Certificate) -> String? {
        do throws(RaftError) {
            let key = try PrivateKey(file: key)
            ERR_clear_error()
            defer { ERR_clear_error() }
            return X509_check_private_key(leaf.pointer, key.pointer) == 1
                ? nil : "it is the key of another certificate; give the pair that was issued together"
        } catch {
            return error.message
        }
    }
}
