internal import CLMDB
internal import Raft
internal import Synchronization

/// The state at one revision, for reads on another thread while later commands are applied.
///
/// It is one LMDB read transaction, whose pages are not reused meanwhile; so release it soon. The memory map must not
/// move during a transaction, so the view ends before the map grows or the state is replaced.
package final class ReadView: Sendable {
    /// The part that the state's environment holds, to end the view.
    final class Live: @unchecked Sendable {
        // @unchecked: the transaction is used only under the lock, and LMDB allows any thread to use it (MDB_NOTLS).
        private struct Open: @unchecked Sendable {
            // @unchecked: for the same reason.
            let reader: StateReader
        }
        private let open: Locked<Open?>
        private let budget = ReadBudget()
        private let hasEnded = Atomic<Bool>(false)

        /// Takes ownership of the reader's transaction.
        init(_ reader: StateReader) {
            var reader = reader
            reader.budget = budget
            open = Locked(Open(reader: reader))
        }

        var isEnded: Bool { hasEnded.load(ordering: .acquiring) }

        /// Interrupts a read that is in progress, and waits for it.
        func end() {
            budget.end()
            finish()
        }

        /// Lets a read that is in progress complete, and ends the view.
        func finish() {
            open.withLock { open in
                if let open { mdb_txn_abort(open.reader.transaction.handle) }
                open = nil
            }
            hasEnded.store(true, ordering: .releasing)
        }

        fileprivate func read<Value>(_ body: (StateReader) throws -> Value) throws -> Value {
            var value: Value?
            try open.withLock { open in
                guard let open else { throw ReadBudget.Exceeded() }
                value = try body(open.reader)
            }
            return value!
        }
    }

    let live: Live

    init(_ reader: StateReader) { live = Live(reader) }

    deinit { live.end() }

    /// - Throws: ``ReadBudget/Exceeded`` if the view ends before the read does. Repeat the read with a new view then.
    package func read<Value>(_ body: (StateReader) throws -> Value) throws -> Value { try live.read(body) }
}
