struct CertIssue: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "issue",
        abstract: "Issue a certificate for a node, a client or an administrator.",
        discussion: """
            The certificate names its holder as raft://CLUSTER/ROLE/NAME; a node's name is its id. A copy is kept in the \
            folder `.issued` beside the authority's key, for `raft cert revoke --name`.

              raft cert issue --cluster prod --role peer --name 1 --cert node-1.pem --key node-1-key.pem

            \(Failure.exitCodeHelp)
            """)

    @Option(help: "The cluster's name.") var cluster: String
    @Option(
        help:
            "peer (a node), client, client-read (reads only), admin, observer (reads the status), backup (saves snapshots) or metrics."
    ) var role: RoleArgument
    @Option(help: "A node's id, or the name of a client or administrator.") var name: String
    @Option(help: ArgumentHelp("A DNS name or address to add; may be given more than once.", valueName: "host"))
    var host: [String] = []
    @Option(help: ArgumentHelp("The authority's certificate.", valueName: "file")) var ca = "ca.pem"
    @Option(help: ArgumentHelp("The authority's key.", valueName: "file")) var caKey = "ca-key.pem"
    @Option(help: ArgumentHelp("The certificate file to write. Default: ROLE-NAME.pem", valueName: "file"))
    var cert: String?
    @Option(
        help: ArgumentHelp(
            "The key file to write, readable only by you. Default: ROLE-NAME-key.pem", valueName: "file"))
    var key: String?
    @Option(help: "The validity in days.") var days = 365

    func validate() throws { try Self.checkDays(days) }

    static func checkDays(_ days: Int) throws {
        guard (1...36_500).contains(days) else { throw ValidationError("--days \(days): must be 1 to 36500") }
    }

    func run() throws {
        let cert = cert ?? "\(role.role)-\(name).pem"
        let key = key ?? "\(role.role)-\(name)-key.pem"
        do throws(RaftError) {
            let principal = try Principal(cluster: cluster, certificateRole: role.role, name: name)
            try AuthorityFolder(certificate: ca, key: caKey).issue(
                principal, hosts: host, days: days, certificate: cert, key: key)
        } catch {
            throw Failure(error)
        }
        try Console.out("\(cert)\n\(key)\n", orExitWith: .unwritten)
    }
}

/// A role on the command line.
struct RoleArgument: ExpressibleByArgument {
    let role: CertificateRole
    init?(argument: String) {
        guard let role = CertificateRole(rawValue: argument) else { return nil }
        self.role = role
    }
    static var allValueStrings: [String] { CertificateRole.allCases.map(\.rawValue) }
}
