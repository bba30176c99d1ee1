internal import CLMDB
internal import Raft

/// A number that is stored together with the log position for which it is valid.
///
/// An older version that does not know the number changes the state and updates only the position of the state. Then the
/// two positions differ, and the number is ignored.
struct PositionedNumber {
    private let key: [UInt8]

    /// The checksum of the state.
    static let sum = PositionedNumber(key: Array("sum".utf8))
    /// The first revision whose state can be read, if it is not compacted.
    static let remembered = PositionedNumber(key: Array("remembered".utf8))

    /// Returns the number; nil if there is none, or if it belongs to another log position than `applied`.
    func value(_ transaction: OpaquePointer, _ meta: MDB_dbi, at applied: LogID?) throws -> UInt64? {
        try key.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            var data = MDB_val()
            let code = mdb_get(transaction, meta, &key, &data)
            if code == MDB_NOTFOUND { return nil }
            try Environment.check(code, "read a number")
            guard data.mv_size == 24, let applied else { return nil }
            func number(_ place: Int) -> UInt64 {
                UInt64(littleEndian: data.mv_data.loadUnaligned(fromByteOffset: 8 * place, as: UInt64.self))
            }
            return (number(1), number(2)) == (applied.term.rawValue, applied.index.rawValue) ? number(0) : nil
        }
    }

    func store(_ value: UInt64, _ transaction: OpaquePointer, _ meta: MDB_dbi, at applied: LogID) throws {
        try key.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            var data = MDB_val(mv_size: 24, mv_data: nil)
            try Environment.check(mdb_put(transaction, meta, &key, &data, UInt32(MDB_RESERVE)), "write a number")
            for (place, number) in [value, applied.term.rawValue, applied.index.rawValue].enumerated() {
                data.mv_data.storeBytes(of: number.littleEndian, toByteOffset: 8 * place, as: UInt64.self)
            }
        }
    }

    func remove(_ transaction: OpaquePointer, _ meta: MDB_dbi) throws {
        try key.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            try Environment.check(mdb_del(transaction, meta, &key, nil), "remove a number")
        }
    }
}
