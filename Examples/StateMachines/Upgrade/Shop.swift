import RaftNodes

struct Shop: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable {
        case buy(String)
        case reserve(String)  // new

        var requiredVersion: UInt32 { if case .reserve = self { 2 } else { 0 } }
    }
    enum Effect: Codable {
        case charge(String)
        case mail(String)  // new
    }
    private(set) var soldCount = 0
    private(set) var expiredCount: Int?  // new

    mutating func apply(_ command: Command, in context: inout Context) -> Int {
        switch command {
        case .buy(let order):
            if context.version >= 2 { context.request(.mail(order)) }
            context.request(.charge(order))
            context.cancelTimer(order)
            soldCount += 1
        case .reserve(let order):
            context.setTimer(order, after: .seconds(1))
        }
        return soldCount
    }

    mutating func fire(_ order: String, in context: inout Context) { expiredCount = (expiredCount ?? 0) + 1 }
}
