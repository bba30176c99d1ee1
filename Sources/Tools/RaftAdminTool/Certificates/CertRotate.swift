struct CertRotate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate",
        abstract: "Replace a certificate and its key with a new pair.",
        discussion: """
            The new certificate has the same identity and hosts as the old one, which may have expired. A running node loads \
            it within a second. If anything is wrong with it, the node keeps the old one and `raft status` shows the problem. \
            The old certificate stays valid, and is kept in the folder `replaced` beside the authority's key. If its key has \
            leaked, hand out the new pair, and then run `raft cert revoke FILE --earlier`.

              raft cert rotate --cert node-1.pem --key node-1-key.pem

            \(Failure.exitCodeHelp)
            """)

    @Option(help: ArgumentHelp("The certificate to replace.", valueName: "file")) var cert: String
    @Option(help: ArgumentHelp("The key of that certificate, which is replaced too.", valueName: "file")) var key:
        String
    @Option(help: ArgumentHelp("The authority's certificate.", valueName: "file")) var ca = "ca.pem"
    @Option(help: ArgumentHelp("The authority's key.", valueName: "file")) var caKey = "ca-key.pem"
    @Option(help: "The validity of the new certificate in days.") var days = 365

    func validate() throws { try CertIssue.checkDays(days) }

    func run() throws {
        let (new, warning) = try BundleCommand.local {
            try AuthorityFolder(certificate: ca, key: caKey).rotate(certificate: cert, key: key, days: days)
        }
        try Console.out("\(new.uris.first ?? "") until \(CertInspect.time(new.notAfter))\n", orExitWith: .unwritten)
        if let warning { Console.error(warning) }
    }
}
