import Raft
import RaftKeyValue
import Testing

@Suite("The commands of the store")
struct StoreCommandTests {
    private static let stored: [(command: StoreCommand, bytes: [UInt8], version: UInt32)] = [
        (.put(key: [7], value: [9]), [8, 1, 18, 1, 7, 26, 1, 9], 0),
        (.delete(key: [7]), [8, 2, 18, 1, 7], 0),
        (.compareAndSwap(key: [7], expectation: .value([5]), value: [9]), [8, 3, 18, 1, 7, 26, 1, 9, 34, 1, 5], 0),
        (.compareAndSwap(key: [7], expectation: .value([]), value: []), [8, 3, 18, 1, 7, 34, 0], 0),
        (.compareAndSwap(key: [7], expectation: .revision(300), value: []), [8, 3, 18, 1, 7, 40, 172, 2], 0),
        (.compareAndSwap(key: [7], expectation: .revision(0), value: []), [8, 3, 18, 1, 7, 40, 0], 0),
        (.compareAndSwap(key: [7], expectation: .absent, value: []), [8, 3, 18, 1, 7, 48, 1], 0),
        (.compact(through: 0), [8, 5], 0),
        (.compact(through: 5), [8, 5, 64, 5], 0),
        (.grant(milliseconds: 5), [8, 6, 72, 5], 0),
        (.grant(milliseconds: 5, id: 7), [8, 6, 72, 5, 80, 7], 5),
        (.changeAccess(.disable), [8, 10, 26, 1, 15], 5),
        (.changeAccess(.confine(user: "a", [], .read)), [8, 10, 26, 11, 14, 1, 0, 0, 0, 97, 0, 0, 0, 0, 1], 5),
        (.revoke(lease: 5), [8, 7, 80, 5], 0),
        (.setQuota(MemberQuota(member: 1, byteCount: 2)), [8, 8, 88, 1, 96, 2], 3),
        (.setQuota(MemberQuota(member: 1, byteCount: 2, historyBytes: 3)), [8, 8, 88, 1, 96, 2, 104, 3], 4),
        (.raiseRevision(5), [8, 11, 64, 5], 3),
        (.checkpointLeases(LeaseCheckpoint(at: 5, idleMilliseconds: [:])), [8, 12, 26, 8, 5, 0, 0, 0, 0, 0, 0, 0], 4),
        (.refuse("a"), [8, 115, 26, 1, 97], 4),
    ]

    private func check(_ command: StoreCommand, _ bytes: [UInt8], version: UInt32) throws {
        var encoded: [UInt8] = []
        KeyValueCommand(command).encode(into: &encoded)
        #expect(encoded == bytes)
        let decoded = try KeyValueCommand(decoding: bytes[...])
        #expect(StoreCommand(decoded) == command && decoded.requiredVersion == version)
    }

    @Test("They keep their bytes and the version that they need, also inside a request")
    func format() throws {
        for (command, bytes, version) in Self.stored {
            try check(command, bytes, version: version)
            let head: [UInt8] = [8, 9, 18, 1, 47, 26, UInt8(bytes.count)]
            try check(.request(.member, command), head + bytes, version: max(version, 3))
        }
    }

    @Test("A command with a field of another kind is refused")
    func foreignFields() {
        let all: [[UInt8]] = [
            [8, 11, 26, 1, 0], [8, 115, 18, 1, 97], [8, 115, 64, 1], [8, 4, 26, 1, 0], [8, 1, 88, 1],
        ]
        for bytes in all { #expect(throws: RaftError.self) { try KeyValueCommand(decoding: bytes[...]) } }
    }
}
