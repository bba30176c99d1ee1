package import Raft

/// Something that users share, and of which each may have a limit.
package enum UserResource: UInt8, Hashable, Sendable, CaseIterable {
    /// The keys that the user may write, and its leases, as they count for the quota.
    case bytes = 1
    case leases
    /// Counted at each node.
    case watches
    case sessions

    package var name: String {
        switch self {
        case .bytes: "bytes"
        case .leases: "leases"
        case .watches: "watches"
        case .sessions: "sessions"
        }
    }
}

package typealias UserAmounts = [UserResource: UInt64]

extension [UInt8] {
    /// `u8 count, each: u8 resource · u64 amount`
    package mutating func put(amounts: UserAmounts) {
        append(UInt8(amounts.count))
        for (resource, amount) in amounts.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            append(resource.rawValue)
            put(amount)
        }
    }
}

extension ByteReader {
    package mutating func takeAmounts() throws(RaftError) -> UserAmounts {
        var amounts = UserAmounts()
        for _ in 0..<(try take(UInt8.self)) {
            let code = try take(UInt8.self)
            guard let resource = UserResource(rawValue: code) else {
                throw RaftError(.corrupt, "a user has an amount of the unknown resource \(code)")
            }
            amounts[resource] = try take(UInt64.self)
        }
        return amounts
    }
}
