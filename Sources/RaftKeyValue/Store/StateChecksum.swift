internal import CChecksum
internal import CLMDB
internal import Raft

/// A checksum of the whole state, which members compare.
///
/// It is the sum of the hashes of all keys and leases. So a write needs only two hashes, of the old and of the new
/// value, and the checksum does not depend on how the state came about.
///
/// For a state that an older version wrote without a checksum, only changes are counted at first. The rest is added
/// after the state has been read completely, which every snapshot does.
final class StateChecksum {
    /// The sum as far as it is known, including the current transaction.
    private var value: UInt64 = 0
    /// The sum as of the last commit.
    private var committed: UInt64 = 0
    private var isWhole: Bool
    /// The last log entry that the current transaction applies.
    private var applied: LogID?
    private var scan: Scan?

    /// - Parameter stored: the checksum that is stored with the state; nil if there is none for this state.
    init(_ stored: UInt64?) {
        isWhole = stored != nil
        committed = stored ?? 0
    }

    // MARK: Transactions

    func begin() {
        value = committed
        applied = nil
    }
    func add(_ key: UnsafeRawBufferPointer, _ data: MDB_val) { value &+= Self.hash(key, data) }
    func subtract(_ key: UnsafeRawBufferPointer, _ data: MDB_val) { value &-= Self.hash(key, data) }
    func add(lease id: UInt64) { value &+= Self.hash(lease: id) }
    func subtract(lease id: UInt64) { value &-= Self.hash(lease: id) }
    func apply(through id: LogID) { applied = id }

    /// Stores the checksum together with the log position to which it belongs.
    func store(_ transaction: OpaquePointer, _ meta: MDB_dbi) throws {
        complete()
        guard isWhole, let applied else { return }
        try PositionedNumber.sum.store(value, transaction, meta, at: applied)
    }
    func commit() { committed = value }

    // MARK: The whole state

    /// The checksum as of the last commit; nil until the whole state has been read.
    var current: UInt64? {
        complete()
        return isWhole ? committed : nil
    }

    /// Starts a scan, for a caller that reads the whole current state.
    func beginScan() -> Scan {
        complete()
        let scan = Scan(expected: isWhole ? committed : nil, known: committed)
        if !isWhole { self.scan = scan }
        return scan
    }

    /// Adds the part of the state that was written without a checksum, once a scan has computed it.
    private func complete() {
        guard !isWhole, let scan, let total = scan.total else { return }
        let rest = total &- scan.known
        value &+= rest
        committed &+= rest
        isWhole = true
        self.scan = nil
    }

    /// Computes the checksum while the whole state is read.
    final class Scan: Sendable {
        /// The expected checksum; nil if it is not known.
        private let expected: UInt64?
        fileprivate let known: UInt64
        private let state = Locked<(sum: UInt64, isDone: Bool)>((0, false))

        fileprivate init(expected: UInt64?, known: UInt64) {
            self.expected = expected
            self.known = known
        }

        func add(_ key: UnsafeRawBufferPointer, _ data: MDB_val) {
            let hash = StateChecksum.hash(key, data)
            state.withLock { $0.sum &+= hash }
        }
        func add(lease id: UInt64) { state.withLock { $0.sum &+= StateChecksum.hash(lease: id) } }

        /// Ends the scan.
        ///
        /// - Throws: ``RaftError/Code/corrupt`` if the checksum differs from the expected one.
        func end() throws {
            let sum = state.withLock { state in
                state.isDone = true
                return state.sum
            }
            guard expected == nil || expected == sum else {
                throw RaftError(
                    .corrupt,
                    "the key-value state on this disk is damaged, so no snapshot is created from it; stop this node, remove the directory \"state\" in its data directory, and start it again to rebuild the state"
                )
            }
        }

        fileprivate var total: UInt64? { state.withLock { $0.isDone ? $0.sum : nil } }
    }

    // MARK: Hashes

    private static func hash(_ key: UnsafeRawBufferPointer, _ data: MDB_val) -> UInt64 {
        let front = raft_crc32c(0, key.baseAddress, key.count)
        let back = raft_crc32c(0, data.mv_data, data.mv_size)
        return mixed(UInt64(front) << 32 | UInt64(back))
    }

    private static func hash(lease id: UInt64) -> UInt64 { mixed(~id) }

    /// The finaliser of SplitMix64. CRCs are linear, so a sum of plain CRCs would miss many differences.
    static func mixed(_ number: UInt64) -> UInt64 {
        var mixed = number &+ 0x9E37_79B9_7F4A_7C15
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}
