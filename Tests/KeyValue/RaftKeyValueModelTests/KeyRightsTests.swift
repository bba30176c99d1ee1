import TestSupport
import Testing

@testable import RaftKeyValueModel

@Suite("The rights of a user")
struct KeyRightsTests {
    @Test(
        "The rights for each key and range are those that a search of the rules gives",
        arguments: 1...20 as ClosedRange<UInt64>)
    func rights(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let letters: [UInt8] = [0, 1, 255]
        func key(_ counts: ClosedRange<Int>) -> [UInt8] {
            (0..<Int.random(in: counts, using: &random)).map { _ in letters[Int.random(in: 0..<3, using: &random)] }
        }
        var rules = try AccessRules().applying(.addUser("u")).applying(.addRole("r")).applying(
            .grantRole(user: "u", "r"))
        for _ in 0..<4 {
            let access = KeyAccess.allCases[Int.random(in: 0..<4, using: &random)]
            rules = try rules.applying(.setPrefix(user: "u", key(seed % 2 == 0 ? 0...2 : 1...2), access))
            let permission = AccessRules.Permission(KeyRange(from: key(0...2), upTo: key(1...2)), access)
            rules = (try? rules.applying(.grantPermission(role: "r", permission))) ?? rules
        }
        #expect(try AccessRules(decoding: rules.encoded()[...]) == rules)
        func reads(_ key: [UInt8]) -> Bool {
            let own = rules.users["u"]?.prefixes.filter { key.starts(with: $0.key) }.max { $0.key.count < $1.key.count }
            return own?.value.reads ?? rules.roles["r"]?.contains { $0.access.reads && $0.range.contains(key) } ?? false
        }
        // With these, every range between two bounds of the rules has a key.
        var keys: [[UInt8]] = [[]]
        for _ in 0..<3 { keys = [[]] + keys.flatMap { key in (letters + [2]).map { key + [$0] } } }
        keys.removeFirst()
        let readable = rules.rights(of: "u").readable
        for key in keys {
            #expect(readable.contains(key: key) == reads(key), "\(key)")
            #expect(readable.gaps.contains { $0.contains(key) } != reads(key), "\(key)")
        }
        for _ in 0..<100 {
            let range = KeyRange(from: key(0...2), upTo: Bool.random(using: &random) ? nil : key(0...2))
            #expect(readable.contains(range) == keys.filter { range.contains($0) }.allSatisfy(reads), "\(range)")
        }
    }
}
