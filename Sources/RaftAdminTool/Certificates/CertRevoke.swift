struct CertRevoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Revoke certificates in the whole cluster, or renew the revocation list.",
        discussion: """
            Adds the certificates to the authority's list, and prints each. It creates the list if there is none, and keeps \
            the lists of other authorities in the file. With --context it sends the list to the members, which keep it, pass it \
            on, and end the connections of the holders. In a folder of bundles, those get the list too. A revocation cannot be undone.

              raft cert revoke client-app.pem --context .
              raft cert revoke --name admin/ops --earlier --context .

            The exit code is 4 if a member did not answer; it gets the list from the others when it returns.

            \(Failure.exitCodeHelp)
            """)

    @Argument(
        help:
            "The certificates to revoke, as PEM files, together with those that they have replaced. Without any, the list is renewed."
    ) var certificates: [String] = []
    @Option(
        help: ArgumentHelp(
            "Revoke all certificates of this holder that are beside the authority's key; may be given more than once.",
            valueName: "role/name"))
    var name: [String] = []
    @Option(
        help: ArgumentHelp(
            "Revoke the certificate with this serial number, as in the audit log; may be given more than once.",
            valueName: "hex"), transform: CertRevoke.serial)
    var serial: [String] = []
    @Flag(help: "Revoke only the certificates that `raft cert rotate` has replaced, and not the current ones.")
    var earlier = false
    @Option(help: ArgumentHelp("Send the list to the members of this context file or folder.", valueName: "file"))
    var context: String?
    @Option(help: ArgumentHelp("The file with the revocation lists.", valueName: "file")) var crl = "crl.pem"
    @Option(help: ArgumentHelp("The authority's certificate.", valueName: "file")) var ca = "ca.pem"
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

    func run() async throws {
        let options = try context.map { try ClientOptions.parse(["--context=\($0)"]) }
        let own = try options?.loadContext().tls(.admin).context.certificate.serial
        let (folder, chosen, list) = try BundleCommand.local {
            let folder = try AuthorityFolder(certificate: ca, key: caKey)
            let chosen = try choose(in: folder)
            if let own, serial.contains(own) || chosen.contains(where: { $0.info.serial == own }) {
                throw Failure(
                    .refused,
                    "the context's own certificate would be revoked, and nothing was changed; run `raft cert rotate` on it, and then revoke with --earlier"
                )
            }
            let list = try folder.authority.revoke(
                chosen.map(\.path), serials: serial, in: crl, validity: .seconds(days * 86_400))
            return (folder, chosen, list)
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
        if let options {
            try await send(options, of: folder.authority)
        } else if !chosen.isEmpty || !serial.isEmpty {
            Console.error("no member has the list yet; send it with `raft cert revoke --context FILE`")
        }
        try checkOtherAuthorities(in: folder, holders: name + chosen.map(\.holder))
    }

    /// Fails if a certificate that was meant stays valid, because only its own authority can revoke it.
    private func checkOtherAuthorities(in folder: AuthorityFolder, holders: [String]) throws(Failure) {
        guard !holders.isEmpty || !serial.isEmpty else { return }
        let revoked = Set(
            ((try? RevocationSummary.inspect(crl)) ?? []).flatMap { list in list.serials.map { [list.issuer, $0] } })
        let left = folder.issuedByOthers().filter {
            !revoked.contains([$0.info.issuer, $0.info.serial])
                && (serial.contains($0.info.serial)
                    || holders.contains(where: $0.isHeld) && ($0.isReplaced || !earlier))
        }
        guard let first = left.first else { return }
        throw Failure(
            .refused,
            "\(left.map(\.path).joined(separator: ", ")) stays valid, because \(first.info.issuer) has issued it; repeat the command with the --ca and --ca-key of that authority, or remove it from every CA file"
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
            let info = try CertificateInfo.inspect(path)
            let isReplaced = all.contains { $0.isReplaced && $0.info.serial == info.serial }
            let given = AuthorityFolder.Issued(path: path, info: info, isReplaced: isReplaced)
            let before = all.filter {
                $0.isReplaced && $0.holder == given.holder && $0.info.notBefore <= info.notBefore
            }
            try add([given] + before, of: given.holder)
        }
        for holder in name {
            let found = all.filter { $0.isHeld(by: holder) }
            if !found.contains(where: { $0.isReplaced || !earlier }) {
                try checkOtherAuthorities(in: folder, holders: [holder])
            }
            try add(found, of: holder)
        }
        return chosen
    }

    /// A machine has a second certificate then, with which it would remain a member.
    private func warnOfMembersAuthority(
        _ folder: BundleFolder, _ chosen: [AuthorityFolder.Issued], by authority: CertificateAuthority
    ) {
        for id in Set(chosen.compactMap { try? Principal(uri: $0.holder).node }).sorted() {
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

    private func send(_ options: ClientOptions, of authority: CertificateAuthority) async throws {
        // A member may not know an intermediate.
        let (signer, all) = (try authority.certificatePEM(), try PlainFile.text(crl))
        let own = RevocationSummary.needed(of: all, signedBy: signer)
        let answers = try await options.withAdmin { client, context in
            await client.askEach(context.endpoints) { endpoint in
                let answer = try await client.addRevocations(Array((all + signer).utf8), at: endpoint)
                // It has taken some list, which may be that of another authority.
                if own != all, !own.isEmpty {
                    _ = try await client.addRevocations(Array((own + signer).utf8), at: endpoint)
                }
                return answer
            }
        }
        for (endpoint, result) in answers {
            let answer = CertReload.Answer(
                endpoint: endpoint, result: result.map { ($0.certificates, $0.droppedCount) })
            try Console.out(answer.line + "\n", orExitWith: .unwritten)
        }
        let errors = answers.compactMap(\.result.failure)
        // The context refuses a node that the list revokes, as the other members now do.
        let isTaken = errors.count < answers.count
        guard let error = errors.first(where: { !(isTaken && $0.reason == .revoked) }) else { return }
        let failure = Failure(error)
        let advice =
            (isTaken ? "the others pass the list on, but" : "no member has the list; repeat the command, but")
            + " a member before 0.5.0 needs the file and --crl"
        throw Failure(failure.code, "\(failure.message); \(advice)")
    }
}
