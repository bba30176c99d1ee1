struct CertCA: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ca",
        abstract: "Create a certificate authority for a cluster.",
        discussion: """
            Writes two new files, the authority's certificate and its key. Anyone with the key can issue certificates for \
            any role, so do not store it on the nodes.

            \(Failure.exitCodeHelp)
            """)

    @Option(help: "The authority's name.") var name = "raft"
    @Option(help: ArgumentHelp("The certificate file to write.", valueName: "file")) var cert = "ca.pem"
    @Option(help: ArgumentHelp("The key file to write, readable only by you.", valueName: "file"))
    var key = "ca-key.pem"
    @Option(help: "The validity in days.") var days = 3650

    func validate() throws { try CertIssue.checkDays(days) }

    func run() throws {
        do throws(RaftError) {
            try AuthorityFolder.create(name: name, days: days, certificate: cert, key: key)
        } catch {
            throw Failure(error)
        }
        try Console.out("\(cert)\n\(key)\n", orExitWith: .unwritten)
    }
}
