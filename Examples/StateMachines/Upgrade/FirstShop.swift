import RaftNodes

struct FirstShop: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable { case buy(String) }
    enum Effect: Codable { case charge(String) }
    private(set) var soldCount = 0

    mutating func apply(_ command: Command, in context: inout Context) -> Int {
        switch command {
        case .buy(let order):
            context.request(.charge(order))
            soldCount += 1
        }
        return soldCount
    }
}
