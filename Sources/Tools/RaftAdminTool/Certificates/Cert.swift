struct Cert: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create, inspect, verify, renew and revoke certificates for mutual TLS (mTLS).",
        subcommands: [
            CertCA.self, CertIssue.self, CertInspect.self, CertVerify.self, CertRotate.self, CertRevoke.self,
            CertReload.self,
        ])
}
