internal import NIOCore

/// Counts recently failed handshakes by remote address.
///
/// Each address has a leaky bucket: a failure adds one, and the bucket drains at the rate of the limit per second.
/// While the bucket of an address is full, its connections are closed before any cryptographic work. The first step of
/// a handshake is the expensive one, and anybody can trigger it. (NATS limits connections at the same point; etcd did
/// not even have a deadline there, GHSA-6vch-q96h-7gc3.)
///
/// Invariant: one second after its last failure, an address has a clean record, however many failures came before.
struct FailedHandshakes {
    private struct Account {
        var level: Double
        var at: NIODeadline
    }
    private var accounts: [RemoteAddress: Account] = [:]
    private var lastSweep = NIODeadline.uptimeNanoseconds(0)
    private let perSecond: Double

    /// The maximum number of tracked addresses. If more addresses fail at the same time, the work is still limited,
    /// because handshakes have threads of their own.
    static let maximumAddresses = 4096

    init(perSecond: Int) { self.perSecond = Double(perSecond) }

    var addressCount: Int { accounts.count }

    private func level(_ account: Account, _ now: NIODeadline) -> Double {
        max(0, account.level - Double((now - account.at).nanoseconds) / 1e9 * perSecond)
    }

    /// Whether one more failure would be above the limit.
    func isSpent(_ address: RemoteAddress, now: NIODeadline) -> Bool {
        guard let account = accounts[address] else { return false }
        return level(account, now) > perSecond - 1
    }

    mutating func note(_ address: RemoteAddress, now: NIODeadline) {
        if let account = accounts[address] {
            accounts[address] = Account(level: min(perSecond, level(account, now) + 1), at: now)
            return
        }
        if accounts.count >= Self.maximumAddresses, now - lastSweep >= .seconds(1) {
            lastSweep = now
            accounts = accounts.filter { level($0.value, now) > 0 }
        }
        guard accounts.count < Self.maximumAddresses else { return }
        accounts[address] = Account(level: 1, at: now)
    }
}
