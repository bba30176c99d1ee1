package import Raft

/// For how long some leases have not been kept alive. Members store it, so that a restart does not extend them.
///
/// It is only advice to later leaders, and neither digests nor snapshots include it: without it a lease ends later.
package struct LeaseCheckpoint: Hashable, Sendable {
    /// The first version of the commands that has it.
    package static let version: UInt32 = 4

    /// The entry that the leader had applied. A lease that was granted or renewed after it is left alone.
    package let index: LogIndex
    /// By lease id.
    package let idleMilliseconds: [UInt64: UInt64]

    package init(at index: LogIndex, idleMilliseconds: [UInt64: UInt64]) {
        self.index = index
        self.idleMilliseconds = idleMilliseconds
    }

    var sorted: [(key: UInt64, value: UInt64)] { idleMilliseconds.sorted { $0.key < $1.key } }

    /// `u64 index`, then `u64 id · u64 milliseconds` for each lease.
    func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(index.rawValue)
        for (id, milliseconds) in sorted {
            bytes.put(id)
            bytes.put(milliseconds)
        }
        return bytes
    }

    init(decoding bytes: ArraySlice<UInt8>) throws {
        var reader = ByteReader(bytes, of: "lease checkpoint")
        index = LogIndex(try reader.take(UInt64.self))
        var times: [UInt64: UInt64] = [:]
        while !reader.rest.isEmpty {
            let id = try reader.take(UInt64.self)
            times[id] = try reader.take(UInt64.self)
        }
        idleMilliseconds = times
    }
}

extension StateWriter {
    /// Stores the checkpoints of a batch, after its last command.
    ///
    /// - Parameter renewals: those before the batch.
    func storeCheckpoints(_ renewals: LeaseRenewals) throws {
        let latest = Dictionary(changes.leases.map { ($0.id, $0.entry) }) { $1 }
        for checkpoint in changes.checkpoints {
            for (id, milliseconds) in checkpoint.sorted
            where (latest[id] ?? renewals.entry(of: id)).index <= checkpoint.index {
                try setIdleTime(of: id, milliseconds: milliseconds)
            }
        }
    }
}
