import Raft

/// Version 2 of a program that counts orders. It adds gifts.
struct Orders: StateMachine, Codable {
    static let version: UInt32 = 2

    struct Order: ReplicatedCommand, Codable {
        var item: String
        /// Since version 2.
        var isGift: Bool?

        /// A gift is refused until every member can count it.
        var requiredVersion: UInt32 { isGift == nil ? 0 : 2 }
    }

    private(set) var counts: [String: Int] = [:]
    /// Since version 2.
    private(set) var giftCount: Int?

    mutating func apply(_ order: Order, at id: LogID) -> Int {
        counts[order.item, default: 0] += 1
        if order.isGift == true { giftCount = (giftCount ?? 0) + 1 }
        return counts[order.item, default: 0]
    }

    /// Orders a gift, or without the wrapping as long as some member runs version 1.
    static func orderGift(_ item: String, at node: RaftNode<Orders>) async throws(RaftError) -> Int {
        let isSupported = node.status.applicationVersion >= version
        return try await node.write(Order(item: item, isGift: isSupported ? true : nil))
    }
}
