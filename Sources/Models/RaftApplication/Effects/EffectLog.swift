internal import Raft

/// How far ``EffectRecord``s have covered the log. It follows from the log alone.
///
/// It begins at the first entry, also in a log whose earlier entries have no records. So the first
/// records log the effects that are pending from those, with the ids that they have.
struct EffectLog: Sendable {
    /// The end of the last record.
    private(set) var through = LogIndex.zero
    /// The parts of the next record so far.
    private var received: [UInt8] = []
    /// Effects that have ended before their record: an operator has dropped them, or they were running at the rise. A record
    /// that is under way may still have them, and must not bring them back.
    private var ended: Set<EffectID> = []

    var isUnused: Bool { through == .zero && received.isEmpty && ended.isEmpty }

    mutating func noteEnd(of id: EffectID) {
        if id.index > through { ended.insert(id.place) }
    }

    /// Returns the record that this part completes, without the effects that have ended. Nil if there is none to apply.
    ///
    /// A leader proposes a part only after the one before it is applied, and otherwise begins again. So the parts of two
    /// records never mix.
    mutating func receive(_ part: EffectRecord.Part, in entry: LogIndex) throws(RaftError) -> EffectRecord? {
        if part.offset == 0 { received = [] }
        guard part.offset == received.count else { return nil }
        received += part.bytes
        guard part.isLast else { return nil }

        var record = try EffectRecord(decoding: exchange(&received, with: []))
        guard record.after == through, record.through > through, record.through < entry else { return nil }
        through = record.through
        record.effects.removeAll { ended.contains($0.id.place) }
        ended = ended.filter { $0.index > record.through }
        return record
    }

    /// Writes: u64 last logged index · u64 length and the received bytes · u64 count of the ids that have ended.
    func encode(into bytes: inout [UInt8]) {
        bytes.put(through.rawValue)
        bytes.put(UInt64(received.count))
        bytes += received
        bytes.put(UInt64(ended.count))
        for id in ended.sorted() { bytes.put(id) }
    }
}

extension EffectLog {
    init(from reader: inout ByteReader) throws(RaftError) {
        through = LogIndex(try reader.take(UInt64.self))
        received = Array(try reader.take(count: Int(clamping: try reader.take(UInt64.self))))
        for _ in 0..<(try reader.take(UInt64.self)) { ended.insert(try reader.takeEffectID()) }
    }
}
