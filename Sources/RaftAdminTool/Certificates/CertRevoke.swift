struct CertRevoke: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Add certificates to an authority's revocation list, or renew the list.",
        discussion: """
            Creates the list if it does not exist; lists of other authorities in the file are kept. Copy the file to every \
            node: each node loads it within a second, and closes the connections of revoked certificates. Renew the list \
            before --days have passed, by running this command without a certificate.

              raft cert revoke client-app.pem
              raft cert revoke

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The certificates to revoke, as PEM files. Without any, the list is renewed.") var certificates:
        [String] = []
    @Option(help: ArgumentHelp("The file with the revocation lists.", valueName: "file")) var crl = "crl.pem"
    @Option(help: ArgumentHelp("The authority's certificate.", valueName: "file")) var ca = "ca.pem"
    @Option(help: ArgumentHelp("The authority's key.", valueName: "file")) var caKey = "ca-key.pem"
    @Option(help: "The validity of the list in days.") var days = 30

    func validate() throws { try CertIssue.checkDays(days) }

    func run() throws {
        let list: RevocationSummary
        do throws(RaftError) {
            let authority = try CertificateAuthority(certificate: ca, key: caKey)
            list = try authority.revoke(certificates, in: crl, validity: .seconds(days * 86_400))
        } catch {
            throw Failure(error)
        }
        try Console.out(
            "\(crl): list \(list.number) of \(list.issuer), \(list.serials.count) revoked, renewal due \(list.nextUpdate.map(CertInspect.time) ?? "never")\n",
            orExitWith: .unwritten)
    }
}
