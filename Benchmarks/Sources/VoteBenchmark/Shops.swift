internal import Foundation
internal import RaftNodes

/// An ordinary state machine. It keeps the latest order of each customer, and the stock of each product.
struct Shop: VoteCounter, Codable {
    struct Line: Codable {
        var product: String
        var quantity: Int
        var cents: Int
    }
    struct Order: Codable {
        var id: UUID
        var customer: String
        var placed: Date
        var lines: [Line]
        var note: String?
    }
    enum Command: ReplicatedCommand, Codable {
        case place(Order)
        case cancel(customer: String)
    }
    struct Receipt: ReplicatedOutput, Codable {
        var number: Int
        var cents: Int
        var isAccepted: Bool
    }

    private var latest: [String: Order] = [:]
    private var stock: [String: Int] = [:]
    private var count = 0
    var counts: [String: Int] { ["commands": count] }

    static func vote(name: String, note: String) -> Command {
        let lines = (1...3).map { Line(product: "product-\($0)\(name.suffix(2))", quantity: $0, cents: 1999) }
        return .place(Order(id: UUID(), customer: name, placed: Date(), lines: lines))
    }

    mutating func apply(_ command: Command, at id: LogID) -> Receipt {
        count += 1
        switch command {
        case .place(let order):
            latest[order.customer] = order
            for line in order.lines { stock[line.product, default: 0] -= line.quantity }
            let cents = order.lines.reduce(0) { $0 + $1.cents * $1.quantity }
            return Receipt(number: count, cents: cents, isAccepted: true)
        case .cancel(let customer):
            return Receipt(number: count, cents: 0, isAccepted: latest.removeValue(forKey: customer) != nil)
        }
    }
}

#if Macros
    /// ``Shop``, with generated coding. It repeats that code, because a generic shop would cost more than a reader's.
    struct GeneratedShop: VoteCounter, Codable {
        @GeneratedCoding struct Line: Codable {
            var product: String
            var quantity: Int
            var cents: Int
        }
        @GeneratedCoding struct Order: Codable {
            var id: UUID
            var customer: String
            var placed: Date
            var lines: [Line]
            var note: String?
        }
        @GeneratedCoding enum Command: ReplicatedCommand, Codable {
            case place(Order)
            case cancel(customer: String)
        }
        @GeneratedCoding struct Receipt: ReplicatedOutput, Codable {
            var number: Int
            var cents: Int
            var isAccepted: Bool
        }

        private var latest: [String: Order] = [:]
        private var stock: [String: Int] = [:]
        private var count = 0
        var counts: [String: Int] { ["commands": count] }

        static func vote(name: String, note: String) -> Command {
            let lines = (1...3).map { Line(product: "product-\($0)\(name.suffix(2))", quantity: $0, cents: 1999) }
            return .place(Order(id: UUID(), customer: name, placed: Date(), lines: lines))
        }

        mutating func apply(_ command: Command, at id: LogID) -> Receipt {
            count += 1
            switch command {
            case .place(let order):
                latest[order.customer] = order
                for line in order.lines { stock[line.product, default: 0] -= line.quantity }
                let cents = order.lines.reduce(0) { $0 + $1.cents * $1.quantity }
                return Receipt(number: count, cents: cents, isAccepted: true)
            case .cancel(let customer):
                return Receipt(number: count, cents: 0, isAccepted: latest.removeValue(forKey: customer) != nil)
            }
        }
    }
#endif
