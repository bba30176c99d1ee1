/// The certificates whose revocation lists count: the trusted authorities, and the known intermediates below them.
struct ListSigners {
    struct Signer {
        let certificate: X509Certificate
        let keyHash: String
        /// The key hash of the trusted authority that it is, or is below.
        let authority: String
    }

    private static let maximumIntermediateCount = 64
    private static let maximumChainLength = 8

    private(set) var all: [Signer]

    /// - Parameter texts: PEM that may contain intermediates.
    init(_ authorities: [X509Certificate], and texts: [UInt8]...) {
        all = authorities.map { Signer(certificate: $0, keyHash: $0.keyHash, authority: $0.keyHash) }
        var left = texts.flatMap { text in
            let found = (try? X509Certificate.all(in: text, path: "", .authority)) ?? []
            return found.filter(\.canIssue).prefix(Self.maximumIntermediateCount)
        }
        while let place = left.firstIndex(where: { issuer(of: $0) != nil }), let issuer = issuer(of: left[place]) {
            let certificate = left.remove(at: place)
            all.append(Signer(certificate: certificate, keyHash: certificate.keyHash, authority: issuer.authority))
        }
    }

    func signer(of list: RevocationList) -> Signer? { all.first { list.isSigned(by: $0.certificate) } }

    /// The certificate, and the signers above it.
    func chain(from certificate: X509Certificate) -> [X509Certificate] {
        Array(sequence(first: certificate) { issuer(of: $0)?.certificate }.prefix(Self.maximumChainLength))
    }

    private func issuer(of certificate: X509Certificate) -> Signer? {
        all.first { certificate.isIssued(by: $0.certificate) }
    }
}
