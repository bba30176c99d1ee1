internal import Raft

/// Builds the ``SharedIndex`` at a start, and works out what damaged records have cost.
///
/// A damaged record is attributed by its incarnation: damage does not turn 64 random bits into those of another replica.
struct SharedReplay {
    private struct Loss {
        /// Whether a record other than entries may be lost, such as a vote.
        var isTotal = false
        /// Whether no later record has shown where the lost entries end.
        var isOpen = false
        /// The last entry whose term or configuration the replica's header may lack.
        var last = LogIndex.zero
    }

    private(set) var index = SharedIndex()
    private var lost: [Incarnation: Loss] = [:]
    private var concernsHost = false

    mutating func skip(damaged payload: [UInt8]) {
        let kind = payload.first.flatMap(SharedRecord.Kind.init)
        guard payload.count >= 9, case let owner = payload.withUnsafeBytes({ $0.word64(1) }), owner != 0,
            kind != .tombstone
        else {
            concernsHost = true
            return
        }
        // The kind alone could be the damaged byte. No other record has the group and version of an entry at these offsets.
        let holdsEntries =
            (kind == .append || kind == .copy) && payload.count >= 9 + EntryFormat.headerSize
            && payload[33..<37] == [0, 0, 0, 0] && payload[38..<41] == [1, 0, 0]
        let replica = Incarnation(rawValue: owner)
        var loss = lost[replica] ?? Loss()
        if !holdsEntries { loss.isTotal = true } else if kind == .append { loss.isOpen = true }
        lost[replica] = loss
    }

    mutating func apply(_ record: SharedRecord, at number: LogIndex) {
        if !lost.isEmpty, let loss = lost[record.replica] {
            lost[record.replica] = narrow(loss, by: record, at: number)
        }
        index.apply(record, at: number)
    }

    private mutating func narrow(_ loss: Loss, by record: SharedRecord, at number: LogIndex) -> Loss? {
        var loss = loss
        switch record.content {
        case .tombstone: return nil
        case .header, .operation(.reset): (loss.isOpen, loss.last) = (false, 0)
        case .operation(.truncate(let id)):
            (loss.isOpen, loss.last) = (false, loss.isOpen ? id.index : min(loss.last, id.index))
        case .operation(.append(let batch)):
            let before = batch.firstIndex.previous
            if loss.isOpen { (loss.isOpen, loss.last) = (false, before) }
            if let replica = index.replicas[record.replica], let last = replica.spans.last?.last, last > before {
                // The lost record was a truncation.
                let id = replica.header?.id(at: before) ?? LogID(term: 0, index: before)
                index.apply(
                    SharedRecord(replica: record.replica, content: .operation(.truncate(through: id))), at: number)
            }
        default: break
        }
        return loss
    }

    /// Whether each damaged record belongs to a replica that has ended, or that is the only one of its group.
    var isDamageConfined: Bool {
        !concernsHost
            && lost.keys.allSatisfy { replica in
                guard let name = index.replicas[replica]?.header?.name else { return false }
                return index.replicas.values.count { $0.header?.name == name } == 1
            }
    }

    /// For each replica with damaged records, the entry that a snapshot must cover; nil if no snapshot would help.
    var losses: [Incarnation: LogIndex?] {
        Dictionary(
            uniqueKeysWithValues: lost.map { replica, loss in
                let last = max(loss.last, index.replicas[replica]?.missing?.upperBound ?? 0)
                return (replica, loss.isTotal || loss.isOpen ? nil : last)
            })
    }
}
