/// Decides what is revoked for good, for handshakes, forwarded calls, the status and the tools.
///
/// A certificate is revoked once any list that its authority has signed names it, other than as on hold. A hold lasts only
/// while the list is in use for ``TLSFiles/crl``, so ``TrustStore`` applies it.
///
/// Invariant: ``serials`` only grows, whatever later lists omit, whichever lists are passed on, and whoever is trusted.
struct RevocationSet: Sendable {
    /// The limit for each signer. A list that would exceed it is refused as a whole.
    var maximumSerialCount = 2_000_000

    private(set) var serials = RevokedSerials()
    var shared = SharedLists()
    var unverified = UnverifiedLists()
    /// Names each list in this side's files that cannot count.
    var skippedLists: [String] = []
    /// The names of the signers of which a list was refused.
    private(set) var fullSigners: Set<String> = []

    /// Adds the revocations that an earlier run has stored. They have no signature, so they must not come from the network.
    mutating func remember(_ kept: RevokedSerials) { serials.formUnion(kept) }

    /// Adds the lists that one of the signers has signed, and returns how many those are.
    @discardableResult
    mutating func add(_ lists: [RevocationList], signedBy signers: ListSigners) -> Int {
        var taken: [(list: RevocationList, signer: ListSigners.Signer)] = []
        var signedCount = 0
        for list in lists {
            guard let signer = signers.signer(of: list) else { continue }
            signedCount += 1
            let newCount = list.finalSerials.count { !serials[signer.keyHash].contains($0) }
            guard newCount == 0 || serials[signer.keyHash].count + newCount <= maximumSerialCount else {
                fullSigners.insert(list.issuer)
                continue
            }
            serials.insert(list.finalSerials, of: signer.keyHash)
            taken.append((list, signer))
        }
        shared.add(taken, signers)
        return signedCount
    }

    /// Says which limit a list has met when it was added; nil if none.
    func shortfall(of list: RevocationList, signedBy signers: ListSigners) -> String? {
        guard let signer = signers.signer(of: list)?.keyHash else { return nil }
        guard list.finalSerials.isSubset(of: serials[signer]) else { return text(ofFull: list.issuer) }
        guard let leftOut = shared.leftOut[signer], !leftOut.isLater(than: list) else { return nil }
        return text(ofLeftOut: list)
    }

    /// - Parameter inFile: the lists of ``TLSFiles/crl``. Each member has its own copy of those, and the status compares them.
    func warnings(besides inFile: [RevocationList]) -> [String] {
        let leftOut = shared.leftOut.values.filter { list in
            !inFile.contains { $0.issuer == list.issuer && !list.isLater(than: $0) }
        }
        return (fullSigners.map(text(ofFull:)) + leftOut.map(text(ofLeftOut:))).sorted().abridged(to: 4)
    }

    private func text(ofFull signer: String) -> String {
        "\(signer) has revoked more than \(maximumSerialCount) certificates, and further ones count only while they are in --crl; replace that authority"
    }

    private func text(ofLeftOut list: RevocationList) -> String {
        "the revocation list of \(list.issuer) is in use, but too long to pass on; copy it to each member's --crl"
    }

    var isEmpty: Bool { serials.isEmpty && unverified.isEmpty }

    /// - Parameter issuer: the next certificate of the chain; nil if another member has verified it.
    func revokes(_ link: ChainLink, issuedBy issuer: X509Certificate?) -> Bool {
        serials.contains(link.id) || unverified.revokes(link, issuedBy: issuer)
    }

    /// - Parameter chain: a verified chain, from the leaf upwards.
    func refusal(of chain: [X509Certificate]) -> TrustStore.Refusal? {
        guard !isEmpty else { return nil }
        let links = ChainLink.all(in: chain)
        let place = links.indices.first { revokes(links[$0], issuedBy: chain[$0 + 1]) }
        return place.map { TrustStore.revocation(of: chain[$0]) }
    }
}
