/// For a replay beside a member, which must neither need nor change the member's own records of traps.
enum PassedEntries {
    /// The entries that a whole log passes over, with the timers that have trapped in them.
    static func find(
        in log: any LogStore, _ recovery: SnapshotRecovery, maximumBytes: Int
    ) throws(RaftError) -> [LogID: Set<String>] {
        let reader = LogReader(store: log, loop: OfflineLoop())
        func read(from first: LogIndex, while body: (EntryBatch, _ position: Int) -> Bool) throws(RaftError) {
            var next = first
            while next <= recovery.log.last.index {
                let batch = try reader.readNow(from: next, through: recovery.log.last.index, maximumBytes: maximumBytes)
                guard (0..<batch.count).allSatisfy({ body(batch, $0) }) else { return }
                next = batch.lastIndex.next
            }
        }

        var named = Set<LogID>()
        try read(from: recovery.log.purged.index.next) { batch, position in
            if batch.kind(at: position) == .blank, case .testimony(let testimony)? = TrapNote(batch[position].payload) {
                named.insert(testimony.entry)
            }
            return true
        }
        var passed: [LogID: Set<String>] = [:]
        for entry in named where entry.index > recovery.log.purged.index {
            guard let members = recovery.configurations.last(where: { $0.id.index < entry.index }) else { continue }
            var rules = PassOverRules(entry, in: members.configuration)
            try read(from: entry.index) { batch, position in
                rules.read(batch[position])
                return !rules.isDecided
            }
            guard rules.isDecided else { continue }
            for id in rules.passed { passed[id, default: []].formUnion(rules.timers) }
        }
        return passed
    }
}
