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
    }

    /// All lists must fit into one message.
    static let maximumBytes = 3 << 19
    private static let maximumSerialCount = 20_000

    /// The newest list of each authority, and earlier ones that revoke more; newest first.
    private var entries: [Entry] = []
    /// The lists as PEM.
    private(set) var text: [UInt8] = []
    /// Whether a list was left out for its size.
    private(set) var isIncomplete = false

    var lists: [RevocationList] { entries.map(\.list) }

    /// Each revoked certificate, as its authority and serial number.
    var names: Set<String> { Set(entries.flatMap { entry in entry.serials.map { "\(entry.signer) \($0)" } }) }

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
            all.append(Entry(list: list, signer: signer.keyHash, serials: Set(list.finalSerials), text: text))
        }
        guard all.count > entries.count else { return count }
        all.sort { ($0.list.lastUpdate, $0.list.number, $0.text) > ($1.list.lastUpdate, $1.list.number, $1.text) }
        var covered: [String: Set<String>] = [:]
        (entries, text) = ([], [])
        for entry in all where covered[entry.signer]?.isSuperset(of: entry.serials) != true {
            guard text.count + entry.text.utf8.count <= Self.maximumBytes else {
                isIncomplete = true
                continue
            }
            covered[entry.signer, default: []].formUnion(entry.serials)
            entries.append(entry)
            text += entry.text.utf8
        }
        return count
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
