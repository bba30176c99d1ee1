import Foundation
import Raft

/// Named locks that expire. Each lock comes with a token, and tokens only grow.
///
/// A lock alone is not enough: an owner that was paused for long does not know that its lock has expired. So every
/// write to what the lock protects includes the token, and a write with a lower token than an earlier one is refused
/// (``Vault``).
struct Locks: StateMachine {
    enum Command: ReplicatedCommand, Codable {
        /// - now: The proposer's clock, in milliseconds. A state machine must not read a clock, which differs between
        ///   members.
        case acquire(String, owner: String, now: Int64, milliseconds: Int64)
        case release(String, token: UInt64)

        func encode(into bytes: inout [UInt8]) {
            let encoder = JSONEncoder()
            encoder.outputFormatting = .sortedKeys  // the same bytes on every member
            bytes += (try? encoder.encode(self)) ?? Data()
        }
        init(decoding bytes: ArraySlice<UInt8>) throws { self = try JSONDecoder().decode(Self.self, from: Data(bytes)) }
    }

    enum Output: Hashable, Sendable {
        /// The owner has the lock. Asking again returns the same token, so a lost answer does no harm.
        case granted(token: UInt64)
        case taken(by: String)
        case released, notHeld
    }

    private struct Holder: Codable {
        var owner: String
        var token: UInt64
        var until: Int64
    }
    private struct State: Codable {
        var holders: [String: Holder] = [:]
        /// The latest time that any proposer has given. It never goes back, even if a clock does.
        var now: Int64 = 0
    }
    private var state = State()

    mutating func apply(_ command: Command, at id: LogID) -> Output {
        switch command {
        case .acquire(let name, let owner, let now, let milliseconds):
            state.now = max(state.now, now)
            if let holder = state.holders[name], holder.owner != owner, holder.until > state.now {
                return .taken(by: holder.owner)
            }
            // Never trap on values from the log: a client may have sent any number.
            let (until, isTooLate) = state.now.addingReportingOverflow(max(milliseconds, 0))
            let kept = state.holders[name].flatMap { $0.owner == owner && $0.until > state.now ? $0.token : nil }
            // The index of an entry is unique and grows, so it is a good token.
            let holder = Holder(owner: owner, token: kept ?? id.index.rawValue, until: isTooLate ? .max : until)
            state.holders[name] = holder
            return .granted(token: holder.token)
        case .release(let name, let token):
            guard state.holders[name]?.token == token else { return .notHeld }
            state.holders[name] = nil
            return .released
        }
    }

    /// The current holders of the locks, for reads.
    var held: [String] { state.holders.map { "\($0): \($1.owner) \($1.token) until \($1.until)" }.sorted() }

    static let makesSnapshots = true

    func snapshot() throws -> StateSnapshot {
        StateSnapshot { [state] write in try write(ArraySlice(JSONEncoder().encode(state))) }
    }

    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        state = try JSONDecoder().decode(State.self, from: Data(contents.all()))
    }
}

/// A resource that is protected by a lock. It refuses writes from earlier owners of the lock.
struct Vault {
    private(set) var content = ""
    private var highest: UInt64 = 0

    mutating func write(_ text: String, token: UInt64) -> Bool {
        guard token >= highest else { return false }
        (highest, content) = (token, text)
        return true
    }
}
