/// What a replica has shown since the last seal, and whether writes are stopped. Pure. Snapshots carry it.
struct SealLedger: Equatable, Sendable {
    /// In order.
    private(set) var parts: [SealPart] = []
    /// `parts` is complete for the entries after this one.
    private(set) var knownAfter: LogIndex = 0
    private(set) var stop: WriteStop?
    /// During a stop: the last entry that has stopped or sealed anything. 0 otherwise.
    private(set) var copyThrough: LogIndex = 0

    /// Begins without knowledge of the entries through `index`, as a state machine with files of its own does.
    init(after index: LogIndex = 0) { knownAfter = index }

    var unsealedFrom: LogIndex? { parts.first?.index }

    /// - Parameter more: in order, and of later entries than those that it has.
    mutating func add(_ more: [SealPart]) { parts += more }

    mutating func forget(through index: LogIndex) {
        knownAfter = max(knownAfter, index)
        let end = position(after: index)
        // Ten thousand idle groups must not keep the storage of a busy moment.
        if end == parts.count { parts = [] } else { parts.removeFirst(end) }
    }

    /// The position of the first part after an entry.
    private func position(after index: LogIndex) -> Int {
        guard let last = parts.last, last.index > index else { return parts.count }
        return parts.firstIndex { $0.index > index } ?? parts.count
    }

    private func parts(after start: LogIndex, through end: LogIndex) -> ArraySlice<SealPart> {
        parts[position(after: min(start, end))..<position(after: end)]
    }

    // MARK: Seals

    /// A seal of all that this replica knows after `start`.
    func seal(after start: LogIndex, through end: LogIndex, build: UInt64) -> Seal {
        let after = min(max(start, knownAfter), end)
        let covered = parts(after: after, through: end)
        return Seal(
            after: after, first: covered.first?.index ?? end.next, through: end,
            sum: covered.reduce(0) { $0 &+ $1.hash }, build: build,
            marks: covered.prefix(Seal.maximumMarkCount).map(\.mark))
    }

    /// The entries among which this replica first differs from a seal. Nil if it matches, or lacks the knowledge to tell.
    func mismatch(with seal: Seal) -> ClosedRange<LogIndex>? {
        guard knownAfter < seal.first else { return nil }
        let own = parts(after: seal.after, through: seal.through)
        guard own.reduce(0, { $0 &+ $1.hash }) != seal.sum else { return nil }
        let equalCount = zip(own, seal.marks).prefix { $0.mark == $1 }.count
        let lastEqual = own.prefix(equalCount).last?.index
        guard equalCount < Seal.maximumMarkCount, let next = own.dropFirst(equalCount).first?.index else {
            return min(lastEqual ?? seal.first, seal.through)...seal.through
        }
        let index = lastEqual == nil ? min(next, seal.first) : next
        return index...index
    }

    mutating func apply(_ note: SealNote, at index: LogIndex) {
        switch note {
        case .seal(let seal):
            forget(through: min(seal.through, index))
            if !seal.isDuringStop { stop = nil }
        case .stop(let begun): stop = begun
        case .resume: stop = nil
        case .digest, .shapes: return
        }
        copyThrough = stop == nil ? 0 : index
    }

    // MARK: Bytes

    /// Empty if a replica that restores the snapshot needs nothing. docs/reference/formats.md has the layout.
    ///
    /// - Parameter mayOmitParts: whether the leader can have a part where this replica has none, as with messages.
    func encoded(through last: LogIndex, mayOmitParts: Bool = false) -> [UInt8] {
        guard stop != nil || !parts.isEmpty || mayOmitParts && knownAfter < last else { return [] }
        var bytes: [UInt8] = []
        for index in [last, knownAfter, copyThrough] { bytes.put(index.rawValue) }
        bytes.append(stop == nil ? 0 : 1)
        if let stop { bytes.put(stop) }
        for part in parts {
            bytes.put(part.index.rawValue)
            bytes.put(part.hash)
        }
        return bytes
    }

    /// - Parameter last: the last entry of the snapshot. A restore gives it another one, and so seals anew.
    init(decoding bytes: [UInt8], through last: LogIndex) throws(RaftError) {
        self.init(after: last)
        guard !bytes.isEmpty else { return }
        var rest = ByteReader(bytes[...], of: "unsealed answers")
        guard try rest.takeIndex() == last else { return }
        knownAfter = try rest.takeIndex()
        copyThrough = try rest.takeIndex()
        if try rest.take(UInt8.self) != 0 { stop = try rest.takeStop() }
        while !rest.rest.isEmpty {
            let part = SealPart(index: try rest.takeIndex(), hash: try rest.take(UInt64.self))
            guard parts.last?.index ?? 0 <= part.index, part.index <= last else {
                throw RaftError(.corrupt, "unsealed answers: entry \(part.index) is out of order")
            }
            parts.append(part)
        }
    }
}
