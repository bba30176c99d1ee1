internal import RaftTransport

extension ClusterAdministration {
    /// Makes one node reload its certificate, key, authorities and revocation lists. Nodes also do so automatically
    /// when the files change.
    ///
    /// Needs a certificate of role `admin`. Safe to repeat.
    ///
    /// - Returns: the certificates in use, and the number of connections that the node closed because their peers are
    ///   no longer accepted.
    /// - Throws: ``RaftClientError/Code/refused`` with the reason if a file cannot be used. The node keeps the old ones
    ///   then.
    public func reloadCertificates(
        of endpoint: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> (certificates: MemberStatus.Certificates, droppedCount: UInt64) {
        try await router.ask(endpoint, ClientMethods.reloadCertificates, ReloadCertificatesRequest().encoded(), timeout)
        {
            bytes throws(RPCStatus) in
            let answer = try ReloadCertificatesResponse(decoding: bytes)
            return (answer.certificates, answer.droppedCount)
        }
    }

    /// The revocations of one node, as they stand in a backup.
    package func readRevocations(of endpoint: String) async throws(RaftClientError) -> [UInt8] {
        var bytes: [UInt8] = []
        while true {
            let request = ReadRevocationsRequest(offset: UInt64(bytes.count))
            let piece = try await router.ask(
                endpoint, ClientMethods.readRevocations, request.encoded(), nil, decode: ReadRevocationsResponse.init)
            bytes += piece.bytes
            if piece.isLast || piece.bytes.isEmpty { return bytes }
        }
    }

    /// Gives one node revocation lists in PEM, and returns once it has stored them. Safe to repeat.
    package func addRevocations(_ lists: [UInt8], uncertainSerials: [String] = [], at endpoint: String)
        async throws(RaftClientError)
        -> ReloadCertificatesResponse
    {
        var request = AddRevocationsRequest(lists: lists)
        request.uncertainSerials = uncertainSerials
        return try await router.ask(
            endpoint, ClientMethods.addRevocations, request.encoded(), nil,
            decode: ReloadCertificatesResponse.init)
    }
}
