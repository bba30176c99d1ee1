internal import RaftPlatform

// Which files of the operator's folder a bundle gets.

extension BundleFolder {
    /// The paths of a certificate, its key and their authority.
    struct Pair {
        typealias Text = (certificate: String, key: String)

        let certificate, key, ca, caKey: String

        var exists: Bool { access(certificate, F_OK) == 0 }

        func read() throws(Failure) -> Text { (try PlainFile.text(certificate), try PlainFile.text(key)) }

        func write(_ text: Text) throws(Failure) {
            try PlainFile.replace(key, with: text.key, mode: 0o600)
            try PlainFile.replace(certificate, with: text.certificate, mode: 0o644)
        }

        func issue(for machine: BundlePlan.Machine, of plan: BundlePlan, days: Int) throws -> Text {
            guard access(caKey, F_OK) == 0 else {
                throw Failure(.refused, "cannot issue \(certificate) without \(caKey); copy that key into the folder")
            }
            let issued = try AuthorityFolder(certificate: ca, key: caKey).issue(
                Principal(cluster: plan.cluster, role: .peer, name: "\(machine.id)"), hosts: machine.hosts,
                days: days)
            return (issued.certificate, issued.key)
        }
    }

    func pair(_ name: String, by authority: String = "ca") -> Pair {
        Pair(
            certificate: file(name + ".pem"), key: file(name + "-key.pem"), ca: file(authority + ".pem"),
            caKey: file(authority + "-key.pem"))
    }

    /// A machine's pair for clients, and the one for members if they have their own authority.
    func pairs(of machine: BundlePlan.Machine, _ plan: BundlePlan) throws(Failure) -> [Pair] {
        let (main, member) = (pair("peer-\(machine.id)"), pair("member-\(machine.id)", by: "members"))
        // With that variable, the operator copies the files.
        guard access(member.ca, F_OK) == 0, plan.settings["RAFT_PEER_CERT"] == nil else { return [main] }
        guard machine.endpoints.count == 2 else {
            throw Failure(
                .refused,
                "members have the authority \(member.ca), but machine \(machine.name) has no address for them; write \(machine.address)+HOST:PORT, also in cluster.json"
            )
        }
        return [main, member]
    }

    /// - Parameter texts: those of ``pairs(of:_:)``.
    func bundle(for machine: BundlePlan.Machine, of plan: BundlePlan, members: String?, _ texts: [Pair.Text]) throws
        -> BundleFile
    {
        var (files, settings) = (try rules(plan.cluster), plan.variables(of: machine))
        func add(_ name: String, _ text: String, as variable: String) {
            (files[name], settings[variable]) = (text, "/etc/raft/" + name)
        }
        if let rules = files[BundleFile.identities] { add(BundleFile.identities, rules, as: "RAFT_IDENTITIES") }
        add("ca.pem", try authorities("ca.pem"), as: "RAFT_CA")
        add("node.pem", texts[0].certificate, as: "RAFT_CERT")
        add("node-key.pem", texts[0].key, as: "RAFT_KEY")
        if let member = texts.dropFirst().first {
            add(BundleFile.membersAuthority, try authorities(BundleFile.membersAuthority), as: "RAFT_PEER_CA")
            add("member.pem", member.certificate, as: "RAFT_PEER_CERT")
            add("member-key.pem", member.key, as: "RAFT_PEER_KEY")
        }
        var bundle = BundleFile(files: files, settings: settings, members: members)
        bundle.setLists(try lists())
        if let program = plan.program { (bundle.format, bundle.program, bundle.hosts) = (2, program, plan.members) }
        if let program = plan.nodeProgram { (bundle.format, bundle.program) = (3, program) }
        return bundle
    }

    /// The identities file and the authority files beside it, by name; empty if there is none.
    func rules(_ cluster: String) throws -> [String: String] {
        guard let text = try PlainFile.optionalText(file(BundleFile.identities)) else { return [:] }
        var files = [BundleFile.identities: text]
        for name in try authorityFiles(cluster) where !name.hasPrefix("/") && name != "ca.pem" {
            guard BundleFile.isOptional(name), name != "member.pem", !name.hasSuffix("-key.pem") else {
                throw Failure(
                    .refused,
                    "\(file(BundleFile.identities)): a bundle cannot carry \(name); name a file like platform.pem in this folder, or its absolute path on the machines"
                )
            }
            files[name] = try authorities(name)
        }
        return files
    }

    /// The revocation lists in `crl.pem`, and those that were appended to the CA files.
    func lists() throws(Failure) -> String {
        var appended = ""
        for name in BundleFile.trustFiles where access(file(name), F_OK) == 0 {
            appended += BundleFile.parts(of: try textWithWholeLists(name)).lists
        }
        return try appended + listFile()
    }

    private func listFile() throws(Failure) -> String {
        guard let text = try PlainFile.optionalText(file("crl.pem")) else { return "" }
        // A node reads a CA file of 1 MiB at most, and adds the lists of each bundle to it.
        guard text.contains("-----BEGIN X509 CRL-----"), text.utf8.count <= 256 << 10 else {
            throw Failure(
                .refused,
                "\(file("crl.pem")) is not PEM, or above 256 KiB; move it away, and give it to nodes with --crl")
        }
        return BundleFile.parts(of: try textWithWholeLists("crl.pem")).lists
    }

    /// A list that cannot be read would be missing in the bundles, or keep their nodes from starting.
    private func textWithWholeLists(_ name: String) throws(Failure) -> String {
        let bytes = try PlainFile.bytes(file(name))
        let authorities = BundleFile.trustFiles.compactMap { try? PlainFile.text(file($0)) }
        if let damage = OfflineRevocations.damage(inPEM: bytes, authorities: authorities) {
            throw Failure(.refused, "\(file(name)) \(damage)")
        }
        return PEMText(bytes).text
    }

    /// Refuses a pair with which its holder could not connect.
    ///
    /// - Parameter earlier: the certificate that its holder has got before.
    func check(_ pair: Pair, cluster: String, replacing earlier: String? = nil) throws {
        var files = TLSFiles(certificate: pair.certificate, key: pair.key, ca: pair.ca)
        // Files with an absolute path are on the machines.
        if access(file(BundleFile.identities), F_OK) == 0,
            try !authorityFiles(cluster).contains(where: { $0.hasPrefix("/") })
        {
            files.identities = IdentityFile(file(BundleFile.identities), cluster: cluster)
        }
        let (info, known) = (try CertificateInfo.inspect(pair.certificate), Array(try lists().utf8))
        let tls = info.notAfter > TLSContext.now ? try TLSContext(files, keptLists: known) : nil
        guard let tls, tls.status.ownRevocation == nil else {
            throw Failure(
                .refused, "\(pair.certificate) has expired or is revoked; run `raft cert rotate` on it, or add --renew")
        }
        if let objection = earlier.flatMap(tls.objection(toReplacing:)) {
            throw Failure(.refused, "\(objection), and update again; no bundle was changed")
        }
    }

    /// The paths as the identities file has them.
    private func authorityFiles(_ cluster: String) throws(RaftError) -> [String] {
        // No absolute path in the file begins like this.
        let folder = file("./")
        return try IdentityFile(folder + BundleFile.identities, cluster: cluster).authorityFiles().sorted().map {
            String($0.dropFirst($0.hasPrefix(folder) ? folder.count : 0))
        }
    }

    /// Every user of a machine can read these files.
    private func authorities(_ name: String) throws(Failure) -> String {
        let text = try PlainFile.text(file(name))
        guard !text.contains("PRIVATE KEY-----") else {
            throw Failure(.refused, "\(file(name)) holds a key, which no bundle may get; move that to its own file")
        }
        return text
    }
}
