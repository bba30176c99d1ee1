import Foundation
import Raft
import Testing

@Suite("Fingerprints of states")
struct FingerprintTests {
    private enum Stage: Codable, Hashable { case open, paid }
    private struct Order: Codable, Hashable {
        var price = 1
        var stage = Stage.open
        var note: String?
    }
    private struct LaterOrder: Codable, Hashable {
        var price = 1
        var stage = Stage.open
        var note: String?
        var tax = 19
    }
    private struct Book<Order: Codable & Hashable>: Codable {
        var byName: [String: Order]
        var all: Set<Order> = []
        var queue = [1, 2]
        var seal = Data([1])
    }

    private func fingerprint(_ value: some Encodable) -> StateFingerprint {
        let fingerprinter = Fingerprinter()
        fingerprinter.add(value, as: "")
        return fingerprinter.fingerprint
    }

    private func differences(_ old: some Encodable, _ new: some Encodable) -> [String] {
        fingerprint(new).differences(from: fingerprint(old), start: fingerprint(new))
    }

    @Test("A new field with a default is no difference, forward or back")
    func newField() {
        let old = Book(byName: ["a": Order()], all: [Order(), Order(price: 2)])
        let new = Book(byName: ["a": LaterOrder()], all: [LaterOrder(), LaterOrder(price: 2)])
        #expect(differences(old, new) == [] && differences(new, old) == [] && differences(Order(), LaterOrder()) == [])
    }

    @Test("An array whose property is renamed, and keeps its key, is no difference")
    func renamedArray() {
        struct Old: Encodable {
            var orders = [Order(), Order(price: 2)]
            var seal: [UInt8] = [2, 1]
        }
        struct Renamed: Encodable {
            enum CodingKeys: String, CodingKey {
                case sales = "orders"
                case stamp = "seal"
            }
            var sales = Old().orders
            var stamp = Old().seal
        }
        #expect(differences(Old(), Renamed()) == [] && differences(Renamed(), Old()) == [])
    }

    @Test("A new field that old entries change is a difference")
    func filledField() {
        let end = fingerprint(LaterOrder(tax: 20))
        #expect(end.differences(from: fingerprint(Order()), start: fingerprint(LaterOrder())) == ["tax"])
    }

    @Test("Each kind of change names its field")
    func changes() {
        let old = Book(byName: ["a": Order(), "b": Order(price: 2)])
        let changes: [String: (inout Book<Order>) -> Void] = [
            "byName[].price": { $0.byName = ["b": Order(), "a": Order(price: 2)] },
            "byName[].stage": { $0.byName["a"]?.stage = .paid }, "byName[].note": { $0.byName["a"]?.note = "" },
            "all": { $0.all = [Order()] }, "queue[]": { $0.queue = [2, 1] }, "seal": { $0.seal = Data([2]) },
        ]
        for (field, change) in changes {
            var new = old
            change(&new)
            #expect(differences(old, new) == [field] && differences(new, old) == [field])
        }
    }

    @Test("The order of a set does not count, even if a type writes it as an array")
    func order() {
        struct Tags: Encodable {
            enum CodingKeys: CodingKey { case tags }
            var tags = Set(1...50)
            func encode(to encoder: any Encoder) throws {
                var container = encoder.container(keyedBy: CodingKeys.self)
                try container.encode(tags.shuffled(), forKey: .tags)
            }
        }
        #expect(differences(Tags(), Tags()) == [])
    }

    @Test("A large collection is sampled by its keys")
    func large() {
        let old = Dictionary(uniqueKeysWithValues: (0..<9000).map { ($0, 1) })
        var same = old
        same.reserveCapacity(50_000)
        #expect(fingerprint(old) == fingerprint(same))
        #expect(differences(old, old.mapValues { $0 + 1 }) == ["[]"])
    }

    @Test("Keys with fields are sampled too, and a new optional field leaves the sample as it is")
    func compoundKeys() {
        struct Key: Codable, Hashable { var number: Int }
        struct LaterKey: Codable, Hashable {
            var region: String?
            var number: Int
        }
        func sampled(_ value: Int, _ key: (Int) -> some Codable & Hashable) -> StateFingerprint {
            // The inner dictionaries share the limit, so 200 keys are too many.
            let large = Dictionary(uniqueKeysWithValues: (0..<200).map { (key($0), value) })
            return fingerprint([large] + Array(repeating: [:], count: 99))
        }
        let old = sampled(1) { Key(number: $0) }
        #expect(sampled(2) { Key(number: $0) }.differences(from: old, start: old) == ["[][]"])
        #expect(sampled(1) { LaterKey(number: $0) }.differences(from: old, start: old) == [])
    }

    @Test("The hashes stay as they are, because data directories hold them")
    func pinned() {
        #expect(
            fingerprint(Book(byName: ["a": Order()], all: [Order(note: "x")])).fields.values.reduce(0, &+)
                == 12_595_002_870_737_302_268)
    }
}
