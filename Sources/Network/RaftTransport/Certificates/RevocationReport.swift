/// The certificates that one side refuses as revoked or on hold, for comparing members. Those of authorities that it no longer
/// trusts are left out.
struct RevocationReport: Equatable, Sendable {
    /// Those in the lists that it passes on or has in ``TLSFiles/crl``. A new member learns all of these.
    private(set) var listed = RevokedSerials()
    /// The same, and those whose lists are gone.
    private(set) var all = RevokedSerials()

    init() {}

    init(_ set: RevocationSet, _ material: TLSMaterial) {
        let signers = ListSigners(material.contents.signers, and: set.shared.text)
        let trusted = Set(signers.all.map(\.keyHash))
        for list in material.trust.lists ?? [] {
            // A handshake also applies the list of an intermediate that only the caller presents.
            let signer = signers.signer(of: list)?.keyHash ?? list.issuer
            listed.insert(list.finalSerials, of: signer)
            listed.insert(list.heldSerials, of: signer)
        }
        for entry in set.shared.entries where trusted.contains(entry.signer.keyHash) {
            listed.insert(entry.list.finalSerials, of: entry.signer.keyHash)
        }
        all = listed
        for signer in trusted { all.insert(set.serials[signer], of: signer) }
    }

    func lists(_ link: ChainLink) -> Bool { listed.contains(link.id) || listed[link.issuer].contains(link.id.serial) }

    mutating func formUnion(_ other: RevocationReport) {
        listed.formUnion(other.listed)
        all.formUnion(other.all)
    }
}
