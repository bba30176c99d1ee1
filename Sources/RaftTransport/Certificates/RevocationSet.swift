internal import Raft

/// All revocations that one side has ever seen, as the signed lists that prove them. It only grows: a list that omits a
/// certificate, whatever its date or number, does not reinstate that.
struct RevocationSet: Sendable {
    private struct Entry {
        let list: RevocationList
        /// The hash of its authority's key.
        let signer: String
        let serials: Set<String>
        let text: String
        /// The intermediates from its signer upwards, as PEM.
        let chain: [String]
    }

    /// All lists must fit into one message.
    static let maximumBytes = 3 << 19
    private static let maximumSerialCount = 20_000
    private static let maximumIntermediateCount = 64
    private static let maximumChainLength = 8

    /// The newest list of each authority, and earlier ones that revoke more; newest first.
    private var entries: [Entry] = []
    /// The lists as PEM.
    private(set) var listText: [UInt8] = []
    /// The same with the intermediates that have signed them. A node must verify a list after its own chain has changed.
    private(set) var text: [UInt8] = []
    /// Whether a list was left out for its size.
    private(set) var isIncomplete = false

    var lists: [RevocationList] { entries.map(\.list) }

    /// Each revoked certificate, as its authority and serial number.
    var names: Set<String> { Set(entries.flatMap { entry in entry.serials.map { "\(entry.signer) \($0)" } }) }

    /// Returns the authorities, and the intermediates below them that are in a PEM text.
    static func signers(_ authorities: [X509Certificate], and text: [UInt8]) -> [X509Certificate] {
        guard !text.isEmpty, let found = try? X509Certificate.all(in: text, path: "", .authority) else {
            return authorities
        }
        var (signers, left) = (authorities, Array(found.filter(\.canIssue).prefix(maximumIntermediateCount)))
        while let place = left.firstIndex(where: { signers.contains(where: $0.isIssued) }) {
            signers.append(left.remove(at: place))
        }
        return signers
    }

    private static func chain(from signer: X509Certificate, in authorities: [X509Certificate]) -> [String] {
        sequence(first: signer) { authorities.first(where: $0.isIssued) }.prefix(maximumChainLength)
            .filter { !$0.isSelfSigned }.compactMap { try? CertificateBuilder.pem($0) }
    }

    /// Adds the lists that one of the authorities has signed, and returns how many those are.
    @discardableResult
    mutating func add(_ lists: [RevocationList], signedBy authorities: [X509Certificate]) -> Int {
        var (all, count) = (entries, 0)
        for list in lists {
            guard let signer = authorities.first(where: list.isSigned) else { continue }
            count += 1
            guard list.count <= Self.maximumSerialCount, let text = try? list.pem() else {
                isIncomplete = true
                continue
            }
            if all.contains(where: { $0.text == text }) { continue }
            all.append(
                Entry(
                    list: list, signer: signer.keyHash, serials: Set(list.finalSerials), text: text,
                    chain: Self.chain(from: signer, in: authorities)))
        }
        guard all.count > entries.count else { return count }
        all.sort { ($0.list.lastUpdate, $0.list.number, $0.text) > ($1.list.lastUpdate, $1.list.number, $1.text) }
        var covered: [String: Set<String>] = [:]
        (entries, listText) = ([], [])
        for entry in all where covered[entry.signer]?.isSuperset(of: entry.serials) != true {
            guard listText.count + entry.text.utf8.count <= Self.maximumBytes else {
                isIncomplete = true
                continue
            }
            // A list from a clock that was ahead renews nothing yet.
            if entry.list.lastUpdate <= UTC.now { covered[entry.signer, default: []].formUnion(entry.serials) }
            entries.append(entry)
            listText += entry.text.utf8
        }
        text = listText + Set(entries.flatMap(\.chain)).sorted().joined().utf8
        return count
    }

    /// Whether one of the authorities has signed the list, and a revocation of it is missing here.
    func lacks(_ list: RevocationList, signedBy authorities: [X509Certificate]) -> Bool {
        guard let signer = authorities.first(where: list.isSigned)?.keyHash else { return false }
        let own = entries.filter { $0.signer == signer }
        return list.finalSerials.contains { serial in !own.contains { $0.serials.contains(serial) } }
    }

    /// - Parameter chain: a verified chain, from the leaf upwards.
    func refusal(of chain: [X509Certificate]) -> TrustStore.Refusal? {
        guard !entries.isEmpty else { return nil }
        for (certificate, issuer) in zip(chain, chain.dropFirst()) {
            let serial = certificate.serial
            if entries.contains(where: { $0.serials.contains(serial) && $0.signer == issuer.keyHash }) {
                return TrustStore.revocation(of: certificate)
            }
        }
        return nil
    }
}
