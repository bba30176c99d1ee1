struct CertRevoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Revoke certificates in the whole cluster, or renew the revocation list.",
        discussion: """
            Adds the certificates to the authority's list, and prints each. It creates the list if there is none, and keeps \
            the lists of other authorities in the file. It sends the list to the members, which keep it, pass it on, and end \
            the connections of the holders. In a folder of bundles, those get the list too. A revocation cannot be undone.

              raft cert revoke client-app.pem --context .
              raft cert revoke --name admin/ops --earlier --context .

            It asks the members first. If the list would shut out some that `raft member may-stop` would not let stop, it \
            changes nothing. A member that does not answer gets the list from the others when it returns, unless it is revoked.

            Exit codes. Once the command has printed the list, the revocation is final, whatever the code:
              0 every member has the list; or it is the authority's first one, is empty, and there is no --context
              1 refused; or a member could not store the list, or a certificate of another authority stays valid
              2 wrong usage
              3 there is no certificate of that holder
              4 some members did not answer; if none did, or there is no context, the list is only written: run it again
              5 it is unknown whether a member has the list, a serial is of this authority, or a name has more certificates
              6 not authorised
              7 the list is written, but the result could not be printed
            """)

    @Argument(
        help:
            "The certificates to revoke, as PEM files, together with those that they have replaced. Without any, the list is renewed."
    ) var certificates: [String] = []
    @Option(
        help: ArgumentHelp(
            "Revoke all certificates that the authority has signed for this holder; may be given more than once.",
            valueName: "role/name"))
    var name: [String] = []
    @Option(
        help: ArgumentHelp(
            "Revoke the certificate with this serial number, as in the audit log; may be given more than once.",
            valueName: "hex"), transform: CertRevoke.serial)
    var serial: [String] = []
    @Flag(help: "Revoke only the certificates that `raft cert rotate` has replaced, and not the current ones.")
    var earlier = false
    @Option(
        help: ArgumentHelp(
            "The cluster's context file or folder. Default: $RAFT_CONTEXT, else as for `raft status`.",
            valueName: "file"))
    var context: String?
    @Flag(help: "Revoke the certificates of members even if the cluster cannot do without them.") var force = false
    @Option(
        help: ArgumentHelp(
            "The time for each step that calls the members. Default: 5s.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var timeout = TimeArgument(.seconds(5))
    @Option(help: ArgumentHelp("The file with the revocation lists.", valueName: "file")) var crl = "crl.pem"
    @Option(help: ArgumentHelp("The authority's certificate. Default: ca.pem.", valueName: "file")) var ca: String?
    @Option(help: ArgumentHelp("The authority's key.", valueName: "file")) var caKey = "ca-key.pem"
    @Option(help: "The validity of the list in days. Only nodes with --crl need a valid one.") var days = 30

    func validate() throws {
        try CertIssue.checkDays(days)
        if earlier, certificates.isEmpty, name.isEmpty { throw ValidationError("--earlier needs a file or --name") }
    }

    /// Converts a serial number as OpenSSL or a browser shows it.
    @Sendable static func serial(_ text: String) throws -> String {
        let plain = text.lowercased().filter { $0 != ":" && $0 != " " }
        let digits = plain.dropFirst(plain.hasPrefix("0x") ? 2 : 0).drop { $0 == "0" }
        guard (1...40).contains(digits.count), digits.allSatisfy({ $0.isASCII && $0.isHexDigit }) else {
            throw ValidationError("a serial number has 1 to 40 hexadecimal digits")
        }
        return (digits.count % 2 == 0 ? "" : "0") + digits
    }

    func run() async throws { try await run(contextPath: ClusterContext.path(context)) }

    func run(contextPath: String) async throws {
        var options = try ClientOptions.parse(["--context=\(contextPath)"])
        options.timeout = timeout
        // Two commands at once could each pass the check, and together shut out a majority.
        try await AuthorityFolder.excludingOthers(fromKey: caKey) { [options] in try await revoke(options) }
    }

    private func revoke(_ options: ClientOptions) async throws {
        let folder = try BundleCommand.local { try AuthorityFolder(certificate: ca ?? "ca.pem", key: caKey) }
        let chosen = try BundleCommand.local { try choose(in: folder) }
        let recorded = serial.isEmpty ? [] : folder.issued().filter { serial.contains($0.info.serial) }
        let uncertain = serial.filter { !recorded.map(\.info.serial).contains($0) }
        // Nodes with --crl need such a list before they start, or before they trust the authority.
        if context == nil, chosen.isEmpty, serial.isEmpty, try hasNoList(folder.authority) {
            return try writeList(revoking: [], in: folder)
        }
        let survey = try await checkCluster(options, folder, chosen)
        try writeList(revoking: chosen, in: folder)
        if case .failure = survey { warnOfUncheckedMembers(chosen) }
        let endpoints = survey.map(\.endpoints)
        var unconfirmed: (any Error)?
        do { try await send(to: endpoints, options, of: folder.authority, uncertainSerials: uncertain) } catch {
            unconfirmed = error
        }
        // A member that is silent mends itself, but this does not.
        try checkOtherAuthorities(in: folder, holders: name + chosen.map(\.holder))
        if let unconfirmed { throw unconfirmed }
        try checkHolders(chosen + recorded, areOf: options.loadContext().cluster)
        if let doubt = try survey.get().doubt {
            throw Failure(
                .unavailable,
                "only \(doubt) have the list, so revoked keys may still work; send it to the cluster with `raft cert revoke --context FILE`"
            )
        }
        try checkRecordIsComplete(in: folder)
        // With --ca, the operator has said which authority is meant, and no member knows better.
        guard !uncertain.isEmpty, ca == nil else { return }
        throw Failure(
            .unknown,
            "\(folder.path) has no certificate with the serial \(uncertain.joined(separator: ", ")). If its issuer in the audit log is that of this list, it is revoked, and --ca ca.pem says so. Otherwise it stays valid; \(Self.otherAuthorityAdvice)"
        )
    }

    private func hasNoList(_ authority: CertificateAuthority) throws -> Bool {
        try BundleCommand.local {
            let own = try OfflineRevocations(file: crl, authorities: [authority.certificatePEM()])
            return own.neededLists.isEmpty && own.serials.count == 0
        }
    }

    /// Several clusters may share an authority, and then each takes the list.
    private func checkHolders(_ chosen: [AuthorityFolder.Issued], areOf cluster: String) throws(Failure) {
        let holders = chosen.compactMap { try? Principal(uri: $0.holder) }
        guard let other = holders.first(where: { $0.cluster != cluster }) else { return }
        throw Failure(
            .unavailable,
            "only cluster \(cluster) has the list, so \(other) still works; send it to cluster \(other.cluster) with `raft cert revoke --context FILE`"
        )
    }

    static let otherAuthorityAdvice =
        "repeat the command with the --ca and --ca-key of that authority, or remove it from every CA file"

    private func writeList(revoking chosen: [AuthorityFolder.Issued], in folder: AuthorityFolder) throws {
        let list = try BundleCommand.local {
            try folder.authority.revoke(chosen.map(\.path), serials: serial, in: crl, validity: .seconds(days * 86_400))
        }
        let due = list.nextUpdate.map(CertInspect.time) ?? "never"
        try Console.out(
            "\(crl): list \(list.number) of \(list.issuer), \(list.serials.count) revoked, renewal due \(due)\n",
            orExitWith: .unwritten)
        for issued in chosen {
            let age = issued.isReplaced ? "an earlier" : "the current"
            Console.error("revoked \(age) certificate of \(issued.holder), serial \(issued.info.serial)", prefix: "")
        }
        warnOfMembersAuthority(BundleFolder(path: folder.path), chosen, by: folder.authority)
        updateBundles(in: BundleFolder(path: folder.path))
    }

    /// Fails if a certificate that was meant stays valid, because only its own authority can revoke it.
    private func checkOtherAuthorities(in folder: AuthorityFolder, holders: [String]) throws(Failure) {
        guard !holders.isEmpty || !serial.isEmpty else { return }
        // A name means all its certificates. Naming a file has always succeeded beside a namesake from an intermediate.
        var meant = folder.issuedByOthers(includingIntermediates: !name.isEmpty).filter {
            holders.contains(where: $0.isHeld) && ($0.isReplaced || !earlier)
        }
        if !serial.isEmpty { meant += folder.issuedByOthers(serials: serial) }
        var left: [AuthorityFolder.Issued] = []
        for issued in meant {
            // The file may have the intermediate whose list counts.
            let revoked = try folder.revocations(in: crl, alsoTrusting: issued.path)
            if !revoked.revokes((try? PlainFile.text(issued.path)) ?? "") { left.append(issued) }
        }
        guard let first = left.first else { return }
        throw Failure(
            .refused,
            "\(left.map(\.path).joined(separator: ", ")) stays valid, because \(first.info.issuer) has issued it; \(Self.otherAuthorityAdvice)"
        )
    }

    private func choose(in folder: AuthorityFolder) throws -> [AuthorityFolder.Issued] {
        let all = certificates.isEmpty && name.isEmpty ? [] : folder.issued()
        var chosen: [AuthorityFolder.Issued] = []
        func add(_ found: [AuthorityFolder.Issued], of holder: String) throws(Failure) {
            let wanted = found.filter { $0.isReplaced || !earlier }
            guard !wanted.isEmpty else {
                throw Failure(
                    .absent,
                    "\(folder.path) has no valid \(earlier ? "earlier " : "")certificate of \(holder); name a holder such as client/app, a file, or --serial"
                )
            }
            for issued in wanted where !chosen.contains(where: { $0.info.serial == issued.info.serial }) {
                chosen.append(issued)
            }
        }
        for path in certificates {
            let info = try onlyCertificate(in: path)
            let isReplaced = all.contains { $0.isReplaced && $0.info.serial == info.serial }
            let given = AuthorityFolder.Issued(path: path, info: info, isReplaced: isReplaced)
            let before = all.filter {
                $0.isReplaced && $0.holder == given.holder && $0.info.notBefore <= info.notBefore
            }
            try add([given] + before, of: given.holder)
        }
        for holder in name {
            let (found, namesakes) = try folder.issued(to: holder, among: all)
            for other in namesakes {
                Console.error(
                    "\(other) is of another cluster, and is not revoked; to revoke it, give that URI as the name")
            }
            if !found.contains(where: { $0.isReplaced || !earlier }) {
                try checkOtherAuthorities(in: folder, holders: [holder])
            }
            try add(found, of: holder)
        }
        return chosen
    }

    /// Returns the first certificate of a file. Only the authorities of its chain may follow, because they are not revoked.
    private func onlyCertificate(in path: String) throws -> CertificateInfo {
        let all = try CertificateInfo.inspectAll(path)
        guard let other = all.dropFirst().first(where: { !$0.isCA && $0.fingerprint != all[0].fingerprint }) else {
            return all[0]
        }
        throw Failure(
            .refused,
            "\(path) has a second certificate, of \(other.uris.first ?? other.subject), and nothing was changed; give one file for each, or use --serial"
        )
    }

    /// Without the record, a name may stand for more certificates than were found.
    private func checkRecordIsComplete(in folder: AuthorityFolder) throws(Failure) {
        guard !name.isEmpty, !earlier, !folder.isRecordComplete else { return }
        throw Failure(
            .unknown,
            "the certificates above are revoked, but \(folder.path) has no complete record in .issued: it was copied without that, or the authority is from before 0.8.0 or from another tool. Any other certificate of \(name.joined(separator: " or ")) stays valid; revoke it by its file, or by the --serial in the audit log"
        )
    }

    /// The list also reaches a cluster through bundles and `--crl`, where nothing checks it.
    private func warnOfUncheckedMembers(_ chosen: [AuthorityFolder.Issued]) {
        let ids = Set(chosen.filter { !$0.isReplaced }.compactMap(\.node)).sorted()
        guard !ids.isEmpty else { return }
        Console.error(
            "the list shuts out \(ids.named) as soon as any member gets it, also in a bundle; if the cluster needs them, install new certificates there first"
        )
    }

    /// A machine has a second certificate then, with which it would remain a member.
    private func warnOfMembersAuthority(
        _ folder: BundleFolder, _ chosen: [AuthorityFolder.Issued], by authority: CertificateAuthority
    ) {
        for id in Set(chosen.compactMap(\.node)).sorted() {
            let pair = folder.pair("member-\(id)", by: "members")
            guard pair.exists, !authority.hasIssued(pair.certificate) else { continue }
            Console.error(
                "node \(id) also has \(pair.certificate); repeat this command with --name peer/\(id) --ca \(pair.ca) --ca-key \(pair.caKey)"
            )
        }
    }

    /// Without the list, a cluster that is restored on new machines would admit the revoked certificates.
    private func updateBundles(in folder: BundleFolder) {
        guard folder.exists, PlainFile.absolute(crl) == PlainFile.absolute(folder.file("crl.pem")) else { return }
        do { try BundleCommand.local { try folder.addLists() } } catch {
            Console.error(
                "the bundles lack the list: \((error as? Failure)?.message ?? "\(error)"). Then run `raft bundle update`"
            )
        }
    }
}
