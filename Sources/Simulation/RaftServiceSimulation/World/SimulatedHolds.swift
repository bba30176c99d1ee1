/// Drives the `HoldExchange` of one process, as `SharedServices` and `RevocationExchange` do.
struct SimulatedHolds: Sendable {
    static let method = PeerMethods.revocations

    private let ledger: TrapLedger
    private let exchange: HoldExchange
    private let host: GroupHost<ServiceHost.Machine>
    private let calls: SimulatedCalls

    init(_ ledger: TrapLedger, of host: GroupHost<ServiceHost.Machine>, _ calls: SimulatedCalls) {
        self.ledger = ledger
        self.host = host
        self.calls = calls
        exchange = HoldExchange(ledger)
    }

    /// Repeats itself until the process ends.
    func run() {
        exchange.update(HoldExchange.Cluster(of: host))
        // Reports between hosts that hold nothing change nothing, and would only slow the simulation.
        for other in host.knownHosts where ledger.isHolding {
            calls.call(other, Self.method, exchange.report(for: other), within: .seconds(2)) { [exchange] answer in
                if let report = try? answer.get() { exchange.receive(report, from: other) }
            }
        }
        host.loop.after(HoldExchange.interval, Block { run() })
    }

    func serve(_ call: ServerCall) {
        guard let other = call.principal.node else { return call.respond([]) }
        exchange.receive(call.request, from: other)
        call.respond(exchange.report(for: other))
    }
}
