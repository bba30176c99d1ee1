package import Raft
internal import RaftTransport

extension BareTLS.Files {
    /// Creates a certificate authority, issues certificates to members on this machine, and writes all files to a
    /// directory.
    ///
    /// - Returns: The files of each member, in the order of `members`.
    package static func issue(
        to members: [NodeID], of cluster: String, in directory: String
    ) throws -> [BareTLS.Files] {
        let authority = try CertificateAuthority(name: "raft benchmark")
        let ca = directory + "/ca.pem"
        try authority.write(certificate: ca, key: directory + "/ca-key.pem")
        return try members.map { id in
            let files = BareTLS.Files(
                certificate: "\(directory)/\(id).pem", key: "\(directory)/\(id)-key.pem", authority: ca)
            try authority.issue(try Principal(cluster: cluster, node: id), hosts: ["127.0.0.1", "localhost"])
                .write(certificate: files.certificate, key: files.key)
            return files
        }
    }
}
