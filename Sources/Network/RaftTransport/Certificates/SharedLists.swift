/// The signed lists that a member passes on, as proof of its revocations. They must fit into one message.
///
/// They are the newest list of each signer, and earlier ones that revoke more. If those are too many, each trusted authority
/// is sure of an equal share of the room. Leaving a list out reinstates nothing: see ``RevocationSet``.
struct SharedLists: Sendable {
    struct Entry {
        let list: RevocationList
        let signer: ListSigners.Signer
        let text: String
        /// The intermediates from its signer upwards, as PEM.
        let chain: [String]

        var byteCount: Int { text.utf8.count }
    }

    var maximumBytes = 3 << 19
    /// The limit for one list.
    var maximumSerialCount = 20_000

    /// Newest first.
    private(set) var entries: [Entry] = []
    /// The lists as PEM.
    var listText: [UInt8] { Array(entries.map(\.text).joined().utf8) }
    /// The same with the intermediates that have signed them. A node must verify a list after its own chain has changed.
    private(set) var text: [UInt8] = []
    /// The newest list of each signer for which there is no room, by the hash of its key.
    private(set) var leftOut: [String: RevocationList] = [:]

    mutating func add(_ lists: [(list: RevocationList, signer: ListSigners.Signer)], _ signers: ListSigners) {
        var all = entries
        for (list, signer) in lists where !all.contains(where: { $0.list === list }) {
            guard list.count <= maximumSerialCount, let text = try? list.pem(), text.utf8.count <= maximumBytes else {
                leaveOut(list, of: signer)
                continue
            }
            if all.contains(where: { $0.text == text }) { continue }
            let intermediates = signers.chain(from: signer.certificate).filter { !$0.isSelfSigned }
            let chain = intermediates.compactMap { try? CertificateBuilder.pem($0) }
            all.append(Entry(list: list, signer: signer, text: text, chain: chain))
        }
        if all.count > entries.count {
            keepWhatFits(of: Self.byImportance(all))
            text = listText + Set(entries.flatMap(\.chain)).sorted().joined().utf8
        }
        leftOut = leftOut.filter { signer, list in
            !entries.contains { $0.signer.keyHash == signer && !list.isLater(than: $0.list) }
        }
    }

    private mutating func leaveOut(_ list: RevocationList, of signer: ListSigners.Signer) {
        if let other = leftOut[signer.keyHash], !list.isLater(than: other) { return }
        leftOut[signer.keyHash] = list
    }

    private mutating func keepWhatFits(of candidates: [Entry]) {
        let share = maximumBytes / max(1, Set(candidates.map(\.signer.authority)).count)
        var wantedBytes: [String: Int] = [:]
        var withinShare: [Entry] = []
        var beyondShare: [Entry] = []
        for entry in candidates {
            let bytes = wantedBytes[entry.signer.authority, default: 0] + entry.byteCount
            wantedBytes[entry.signer.authority] = bytes
            if bytes <= share { withinShare.append(entry) } else { beyondShare.append(entry) }
        }
        var room = maximumBytes
        entries = []
        for entry in withinShare + beyondShare {
            guard entry.byteCount <= room else {
                leaveOut(entry.list, of: entry.signer)
                continue
            }
            room -= entry.byteCount
            entries.append(entry)
        }
        entries.sort(by: Self.isNewer)
    }

    /// Drops the lists that later ones cover. The newest of each signer come first, and short lists before long ones: the many
    /// editions of a published list must not displace one that an operator has made.
    private static func byImportance(_ all: [Entry]) -> [Entry] {
        var covered: [String: Set<String>] = [:]
        var newest: [Entry] = []
        var earlier: [Entry] = []
        for entry in all.sorted(by: isNewer) {
            let serials = entry.list.finalSerials
            switch covered[entry.signer.keyHash]?.isSuperset(of: serials) {
            case nil: newest.append(entry)
            case false?: earlier.append(entry)
            case true?: continue
            }
            // A list from a clock that was ahead renews nothing yet.
            if entry.list.lastUpdate <= UTC.now { covered[entry.signer.keyHash, default: []].formUnion(serials) }
        }
        return [newest, earlier].flatMap { $0.sorted { $0.list.count < $1.list.count } }
    }

    private static func isNewer(_ a: Entry, _ b: Entry) -> Bool {
        (a.list.lastUpdate, a.list.number, a.text) > (b.list.lastUpdate, b.list.number, b.text)
    }
}
