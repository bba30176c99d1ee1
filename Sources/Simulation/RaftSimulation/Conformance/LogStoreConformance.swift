public import Raft

/// Checks that your own `LogStore` gives the guarantees that a node relies on.
///
/// ```swift
/// let conformance = LogStoreConformance {
///     let directory = makeTemporaryDirectory()
///     return .init { try MyLogStore(directory) }
/// }
/// for check in LogStoreConformance.Check.allCases {
///     if let violation = conformance.violation(of: check) { print(violation) }
/// }
/// ```
///
/// The checks do not depend on a test framework. Call them from any test, one by one or all at once. Each check asks
/// for a new place. How the store is created there, and how the place is cleaned up, is up to you. A violation says
/// what was done to the store, what the store returned, and what is required. On a real disk, all checks together take
/// a few seconds.
///
/// The checks do not cover interrupted writes, failed syncs or damaged data. For those, follow the comments of
/// `LogStore`.
public struct LogStoreConformance: Sendable {
    /// The place where one store keeps its data. It must be empty at first, and not be shared with another check.
    public struct Place: Sendable {
        let open: @Sendable () throws -> any LogStore
        let crash: (@Sendable () throws -> Void)?
        let fill: (@Sendable (_ isFull: Bool) throws -> Void)?

        /// - Parameters:
        ///   - crash: Simulates a restart of the computer, so that all data is lost that is not durable. Called while
        ///     the store is open. The store is then closed, and opened again. Nil if your test cannot do this:
        ///     ``Check/survivesCrash`` then only closes the store.
        ///   - fill: Fills the disk, so that there is no more room, or frees it again. Called while the store is open.
        ///     Nil if your test cannot do this: ``Check/keepsWhatFindsNoRoom`` and ``Check/losesNothingWhileFull`` then
        ///     check nothing.
        ///   - open: Returns a store for the existing data. The previous store is closed. For a store in memory,
        ///     return the same one again. Do not call `LogStore.open()`: the check does that.
        public init(
            crash: (@Sendable () throws -> Void)? = nil, fill: (@Sendable (_ isFull: Bool) throws -> Void)? = nil,
            open: @escaping @Sendable () throws -> any LogStore
        ) {
            self.open = open
            self.crash = crash
            self.fill = fill
        }
    }

    /// The checks.
    public enum Check: String, CaseIterable, Sendable {
        /// A new store is empty: term 0, no vote, no entries.
        case emptyAtFirst
        /// Entries are read back with the same ids, kinds and bytes, including those with empty payloads.
        case appends
        /// The newest term and vote are available after the store is opened again, with all their 64 bits.
        case hardState
        /// `RecoveredLog.termStarts` has the first entry of each term, within and across batches, and no truncated
        /// entries.
        case termStarts
        /// `RecoveredLog.configurations` has every configuration entry with its bytes, and no truncated entries.
        case configurations
        /// The operations of one write are performed in order.
        case order
        /// A truncation removes every entry after the given one, and keeps all others. New entries can follow.
        case truncations
        /// A read returns at least one entry, and none after the last requested one. It returns no more than the
        /// requested number of bytes, unless a single entry is larger.
        case rangeLimits
        /// A read of entries that do not exist throws an error. It does not return an empty or a different batch.
        case refusals
        /// A purge removes no entry after the given one, and `RecoveredLog.purged` is an entry at or before it.
        case purges
        /// A log that was purged to its end can continue after it, also after a restart.
        case purgeToTheTip
        /// After a reset to an entry far beyond its end, the log is empty and continues from there. Terms and indexes
        /// keep their high bits: a restore skips more than 2^40 indexes.
        case resetAhead
        /// After a reset to an entry before its end with another term, the log has no later entries.
        case resetBehind
        /// Writes with thousands of entries, and with an entry of 4 MiB. `RecoveredLog.byteCount` is about the size
        /// of the kept entries, also after a truncation, a purge and a reset.
        case bigBatches
        /// Reads on one thread return what was written, while another thread writes.
        case readsBesideWrites
        /// The content is the same each time the store is opened.
        case reopens
        /// `RecoveredLog.incarnation` is the same at every start, and differs from that of another store.
        case incarnation
        /// Everything is still there after a crash for which `LogStore.write(_:)` had returned.
        case survivesCrash
        /// A write without enough room throws `RaftError.Code.outOfSpace`. The operations that it has not performed
        /// are performed in order by the next call with enough room, whether that has operations of its own or not.
        /// Earlier entries can be read in the meantime.
        case keepsWhatFindsNoRoom
        /// After a crash with a full disk, everything is there for which `LogStore.write(_:)` had returned. It may be
        /// followed only by the first of the operations without room.
        case losesNothingWhileFull
        /// Hundreds of operations of all kinds, in an order drawn from a seed, with restarts in between.
        case anything
    }

    let makePlace: @Sendable () throws -> Place

    /// - Parameter makePlace: Creates a new place. Called at least once by each check.
    public init(_ makePlace: @escaping @Sendable () throws -> Place) { self.makePlace = makePlace }

    /// Runs one check.
    ///
    /// - Returns: What the store did wrong, or nil.
    public func violation(of check: Check) -> LogStoreViolation? {
        do {
            try run(check)
            return nil
        } catch let violation as LogStoreMismatch {
            return LogStoreViolation(check: check, description: "\(check.rawValue): \(violation.text)")
        } catch {
            return LogStoreViolation(check: check, description: "\(check.rawValue): an error was thrown: \(error)")
        }
    }

    /// Runs every check.
    ///
    /// - Returns: All violations. Empty if the store can be used.
    public func violations() -> [LogStoreViolation] { Check.allCases.compactMap { violation(of: $0) } }
}

/// A guarantee of `LogStore` that a store does not give.
public struct LogStoreViolation: Error, Hashable, Sendable, CustomStringConvertible {
    public let check: LogStoreConformance.Check
    /// The check, the actual result, and the expected one.
    public let description: String
}

struct LogStoreMismatch: Error {
    let text: String
    init(_ text: String) { self.text = text }
}
