import Raft
import Testing

@testable import RaftServiceSimulation

@Suite("The ledger of the simulated bank")
struct BankLedgerTests {
    private let sender = SimulatedBank.accounts[0][0]
    private let receiver = SimulatedBank.accounts[1][0]

    /// Orders two transfers without money, so that only their numbers can reveal a fault. Returns the violated invariant.
    private func audit(
        sent: [Int] = [0, 1], credited: [Int], returned: [Int] = [], gaps: Set<Int> = [],
        after change: (inout BankLedger) -> Void = { _ in }
    ) -> String? {
        var ledger = BankLedger()
        for number in 0..<2 {
            _ = ledger.order(.plain, from: sender, to: receiver, amount: 0)
            ledger.acknowledge(number)
        }
        change(&ledger)
        let accounts = [sender: BankAccount(sent: sent, returned: returned), receiver: BankAccount(credited: credited)]
        do { try ledger.audit(accounts, gaps: gaps) } catch { return error.invariant }
        return nil
    }

    @Test("Each acknowledged transfer must be sent and credited once, in order")
    func exactlyOnce() {
        #expect(audit(credited: [0, 1]) == nil)
        for credited in [[0], [0, 1, 1], [1, 0]] { #expect(audit(credited: credited) == "M1") }
        #expect(audit(sent: [0], credited: [0]) == "M1")
        #expect(audit(sent: [0, 1, 1], credited: [0, 1]) == "M6")
    }

    @Test("A correct transfer must not come back")
    func returned() {
        #expect(audit(credited: [0], returned: [1]) == "M1")
    }

    @Test("A recovery excuses a second credit only if a second entry has sent it, and a gap is reported")
    func secondCredit() {
        func recover(_ ledger: inout BankLedger, paidInTerms terms: [Term]) {
            for term in terms { ledger.notePayment(of: 1, in: LogID(term: term, index: 9)) }
            ledger.recover(group: 0)
        }
        #expect(audit(credited: [0, 1, 1], gaps: [1]) { recover(&$0, paidInTerms: [7]) } == "M3")
        #expect(audit(credited: [0, 1, 1]) { recover(&$0, paidInTerms: [7, 8]) } == "M3")
        #expect(audit(credited: [0, 1, 1], gaps: [1]) { recover(&$0, paidInTerms: [7, 8]) } == nil)
    }

    @Test("A recovery excuses a lost transfer only if a gap is reported")
    func recovery() {
        #expect(audit(credited: [1]) { $0.recover(group: 1) } == "M3")
        #expect(audit(credited: [1], gaps: [1]) { $0.recover(group: 1) } == nil)
        #expect(audit(credited: [0, 1], gaps: [1]) == "M3")
    }
}
