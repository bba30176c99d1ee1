import RaftPlatform
import Testing

@testable import RaftTransport

@Suite("When to reload certificates, and when to warn of their expiry")
struct ReloadRulesTests {
    // Two different file stamps.
    private let one = FileStamp("/")
    private let two = FileStamp("/dev/null")

    @Test("Files are reloaded once per change, after they have stopped changing")
    func settles() {
        var rules = ReloadRules(read: [one, one])
        let looks = [[one, one], [one, two], [two, two], [two, two], [two, two], [one, two], [one, two]]
        #expect(looks.map { rules.check($0) } == [false, false, false, true, false, false, true])
    }

    @Test("Files that could not be used are tried again after a minute, even if unchanged")
    func retries() {
        var rules = ReloadRules(read: [one])
        rules.finished([two], isGood: false)
        let looks = (1...ReloadRules.looksUntilRetry).map { _ in rules.check([two]) }
        #expect(looks.count { $0 } == 1 && looks.last == true)
        rules.finished([two], isGood: true)
        let isLast = rules.check([two])
        #expect(!isLast)
    }

    @Test("A missing file counts as a change")
    func gone() {
        var rules = ReloadRules(read: [one])
        let looks = [rules.check([nil]), rules.check([nil])]
        #expect(looks == [false, true])
        #expect(FileStamp("/no/such/file") == nil)
    }

    @Test(
        "The remaining days are rounded down, and are negative after the end",
        arguments: [(86_400, 1), (86_399, 0), (0, 0), (-1, -1), (-86_400, -1), (-86_401, -2)])
    func days(left: Int64, days: Int) { #expect(TLSStatus.days(until: 1_000_000 + left, from: 1_000_000) == days) }
}
