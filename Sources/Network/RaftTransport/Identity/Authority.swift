/// The parts of an authority's certificate that rules look at.
struct Authority: Hashable, Sendable, CustomStringConvertible {
    /// The hash of its public key.
    let key: String
    let subject: String
    let commonName: String?
    /// The SPIFFE trust domain that it names.
    let trustDomain: String?

    init(_ certificate: X509Certificate) {
        key = certificate.keyHash
        subject = certificate.subject
        commonName = certificate.commonName
        trustDomain = certificate.alternativeNames.uris.lazy.compactMap(SPIFFE.trustDomain).first
    }

    var description: String { subject + (trustDomain.map { " of spiffe://\($0)" } ?? "") }
}

/// How a line of an ``IdentityFile`` names an authority.
enum AuthorityName: Hashable, Sendable {
    /// The common name of a certificate in the CA file.
    case named(String)
    /// The path of a PEM file.
    case file(String)
    /// The hash of the public key.
    case key(String)
}
