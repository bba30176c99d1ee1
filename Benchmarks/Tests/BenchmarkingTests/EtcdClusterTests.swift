import Testing

@testable import Benchmarking

@Suite("The output of etcd's load generator")
struct EtcdClusterTests {
    private let text = """
        Summary:
          Total:\t7.4616 secs.
          Slowest:\t0.5000 secs.
          Requests/sec:\t8041.2381

        Latency distribution:
          10% in 0.0051 secs.
          50% in 0.0073 secs.
          99% in 0.0211 secs.
          99.9% in 0.0402 secs.
        """

    @Test("The rate and the percentiles are parsed")
    func figures() throws {
        let figures = try #require(EtcdLoadGenerator.parse(text))
        #expect(figures.perSecond == 8041.2381)
        #expect(abs(figures.p50Milliseconds - 7.3) < 1e-9)
        #expect(abs(figures.p99Milliseconds - 21.1) < 1e-9)
        #expect(shown(figures.p999Milliseconds) == "40.2" && figures.maximumMilliseconds == 500)
    }

    @Test("A run in which a call failed has no figures", arguments: ["\nError distribution:\n  [1]\tno leader", nil])
    func failed(_ more: String?) {
        #expect((EtcdLoadGenerator.parse(text + (more ?? "")) == nil) == (more != nil))
        #expect(EtcdLoadGenerator.parse("panic: no such host") == nil)
    }
}
