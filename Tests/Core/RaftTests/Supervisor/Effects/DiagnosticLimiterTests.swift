import Testing

@testable import Raft

@Suite("The rate limit on log lines")
struct DiagnosticLimiterTests {
    @Test("At most ten lines a second are written; the next line after that says once how many were left out")
    func limits() {
        var limiter = DiagnosticLimiter()
        var written: [String] = []
        for number in 0..<25 as Range<Int64> {
            written += limiter.admit(Diagnostic(weight: .error, text: "\(number)"), now: .ms(5_000 + number)).map(
                \.text)
        }
        #expect(written == (0..<10).map { "\($0)" })
        let later = limiter.admit(Diagnostic(weight: .error, text: "later"), now: .ms(6_000)).map(\.text)
        #expect(later == ["15 more lines like the last ones were omitted", "later"])
        #expect(limiter.admit(Diagnostic(weight: .error, text: "again"), now: .ms(7_000)).map(\.text) == ["again"])
    }
}
