/// The service of a ``ServiceSimulation``.
enum SimulatedBank: ActorService {
    static let actors: [any ReplicatedActor.Type] = [BankAccount.self, Raffle.self, Kiosk.self, Payroll.self]
    static let groupCount = 4
    /// Above all that a run reaches. Each host has its own.
    static let version: UInt32 = 100
    static func allows(_ call: ActorCall) -> Bool { true }

    /// The ids of two accounts for each group.
    static let accounts = (0..<groupCount).map { ids(in: $0, count: 2) }

    /// An account that takes part in no transfer, and so is never held.
    static func spareAccount(in index: Int) -> String { ids(in: index, count: 3)[2] }

    private static func ids(in index: Int, count: Int) -> [String] {
        Array((0...).lazy.map { "a\($0)" }.filter { group(of: $0) == index }.prefix(count))
    }

    static func group(of account: String) -> Int { groupIndex(of: BankAccount.kind, account) }

    static let allAccounts = Array(accounts.joined())

    /// The run whose hosts are executing this program. It decides where the program has bugs.
    @TaskLocal static var world: ServiceWorld?
}

typealias BankGroup = ActorGroup<SimulatedBank>
