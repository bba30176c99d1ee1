struct CertVerify: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check a certificate against the rules of a node, without contacting one.",
        discussion: """
            Applies the same rules as a node with this CA file and these revocation lists. Lists in the CA file, and in \
            crl.pem beside it, count too. The exit code is 1 if a rule is broken.

              raft cert verify peer-2.pem --cluster prod --node 2 --key peer-2-key.pem
              raft cert verify client-app.pem --cluster prod --crl crl.pem
              raft cert verify apiserver.crt --cluster prod --identities identities.txt

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "A PEM file: the certificate, followed by any intermediate certificates.") var file: String
    @Option(help: ArgumentHelp("The key of the certificate, to check it as well.", valueName: "file")) var key: String?
    @Option(help: "The cluster's name.") var cluster: String
    @Option(help: ArgumentHelp("The node's CA file.", valueName: "file")) var ca = "ca.pem"
    @Option(help: ArgumentHelp("The node's revocation lists.", valueName: "file")) var crl: String?
    @Option(help: ArgumentHelp("The node's identity rules and scopes of authorities.", valueName: "file"))
    var identities: String?
    @Option(
        help:
            "The intended use: peer, client, client-read, admin, observer, backup or metrics. Default: the role in the certificate."
    )
    var `for`: RoleArgument?
    @Option(
        help: ArgumentHelp("The id of the node that the certificate must identify.", valueName: "id"),
        transform: { try NodeArgument(parsing: $0) })
    var node: NodeArgument?
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func run() throws {
        let findings: [CertificateCheck.Finding]
        do throws(RaftError) {
            var check = CertificateCheck(
                ca: ca, crl: crl, cluster: cluster, purpose: .client, roles: [], node: node?.id)
            check.identities = identities
            check.keptLists = try ClusterContext.revocations(beside: ca)
            let role = node != nil ? .peer : self.for?.role ?? check.role(of: file) ?? .client
            (check.purpose, check.otherRoles) = (Self.purpose(of: role), [role])
            findings = try check.findings(file, key: key)
            for warning in check.warnings { Console.error("warning: \(warning)") }
        } catch {
            throw Failure(error)
        }
        switch output {
        case .table: try Console.out(Self.text(findings))
        case .json: try Console.out(Self.json(findings).text + "\n")
        }
        if findings.contains(where: { $0.problem != nil }) { throw Failure(.refused, "") }
    }

    private static func purpose(of role: CertificateRole) -> Purpose {
        switch role {
        case .peer: .peer
        case .client, .clientRead: .client
        case .admin, .observer, .backup: .admin
        case .metrics: .metrics
        }
    }

    static func text(_ findings: [CertificateCheck.Finding]) -> String {
        findings.map { finding in
            let problem = finding.problem.map { ": " + ByteText.shown(Array($0.utf8), keepingBackslash: true) }
            return "\(problem == nil ? "yes" : "NO ")  \(finding.rule)\(problem ?? "")\n"
        }.joined()
    }

    static func json(_ findings: [CertificateCheck.Finding]) -> JSON {
        .object([
            .init("accepted", .bool(!findings.contains { $0.problem != nil })),
            .init(
                "rules",
                .array(
                    findings.map {
                        .object([.init("rule", .string($0.rule)), .init("problem", .string($0.problem))])
                    })),
        ])
    }
}
