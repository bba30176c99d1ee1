import Raft
import Testing

@testable import RaftGroups

@Suite("Hosts that lack memory")
struct MemoryPressureTests {
    private func level(
        _ bytes: Int, decoding: Int = 0, replicas: Int = 32, limit: Int? = nil, after last: MemoryLevel = .enough
    ) -> MemoryLevel {
        MemoryUse(
            residentBytes: bytes, decodingBytes: decoding, replicaCount: replicas, systemLimit: 1000, chosenLimit: limit
        ).level(after: last)
    }

    @Test("A host keeps room for its snapshots and its next start")
    func room() {
        #expect([level(700), level(720), level(900)] == [.enough, .short, .exhausted])
        #expect([level(390, replicas: 1), level(400, replicas: 1)] == [.enough, .short])
        #expect(level(400, decoding: 400) == .short)
    }

    @Test("A level ends below the mark at which it begins")
    func recovery() {
        #expect([level(700, after: .short), level(660, after: .short)] == [.short, .enough])
        #expect([level(860, after: .exhausted), level(840, after: .exhausted)] == [.exhausted, .short])
    }

    @Test("A chosen limit can only lower that of the system, and never stops all messages")
    func chosenLimit() {
        #expect([level(500, limit: 100), level(720, limit: .max)] == [.short, .short])
    }

    @Test("Any host of a group stops its growth, and half of them stop its messages")
    func groups() {
        let pressure = MemoryPressure()
        pressure.note(.exhausted, of: 3, now: .zero)
        #expect(pressure.shortage(among: [1, 2, 4]) == nil)
        #expect(pressure.shortage(among: [1, 2, 3]) == nil)
        pressure.note(.short, of: 2, now: .zero)
        #expect(pressure.shortage(among: [1, 2, 3]) == .init(host: 2, isExhausted: false))
        pressure.note(.exhausted, of: 2, now: .zero)
        #expect(pressure.shortage(among: [1, 2, 3]) == .init(host: 2, isExhausted: true))
        for host: NodeID in [2, 3] { pressure.note(.enough, of: host, now: .zero) }
        #expect(!pressure.isAnyHostShort)
    }

    @Test("A report outlasts a quick restart of its host, but not a long absence")
    func absence() {
        let pressure = MemoryPressure()
        pressure.note(.short, of: 3, now: .zero)
        pressure.note(nil, of: 3, now: Instant.zero + .seconds(5))
        #expect(pressure.isAnyHostShort)
        pressure.note(.enough, of: 1, now: Instant.zero + MemoryPressure.reportLifetime)
        #expect(!pressure.isAnyHostShort)
    }
}
