internal import Foundation

/// Uses its decoder in every way that the protocols allow, as the current ``CoderComparison/Script`` says: containers of any
/// kind, several times, in any order, and after errors.
struct RandomReader: Codable {
    private typealias Script = CoderComparison.Script
    private typealias AnyKey = CoderComparison.AnyKey

    private enum FewKeys: String, CodingKey {
        case a, b
        case kelvin = "K"
    }
    private enum OtherKeys: String, CodingKey {
        case ab, z, `super`
        case accent = "\u{E9}"
    }
    private struct Nothing: Codable {}

    private static var types: [any Codable.Type] {
        [
            Int.self, Int8.self, Int16.self, Int32.self, Int64.self, UInt.self, UInt8.self, UInt16.self,
            UInt32.self, UInt64.self, Double.self, Float.self, Bool.self, String.self, Data.self,
            [UInt8].self, [UInt16].self, [Int].self, [UInt64].self, [String].self, Set<Int>.self, Int?.self, Data?.self,
            Nothing.self, Nothing?.self, [String: RandomReader].self, [Int: RandomReader].self, [RandomReader?].self,
        ] + [any Codable.Type](repeating: RandomReader.self, count: 12)
    }

    private static func anyType(_ script: Script) -> any Codable.Type { script.pick(types) }

    func encode(to encoder: any Encoder) {}

    init(from decoder: any Decoder) throws { try Self.use(decoder, Script.current) }

    private static func use(_ decoder: any Decoder, _ script: Script) throws {
        for _ in 0..<script.pick([0, 1, 1, 2, 3, 4]) where script.stepsLeft > 0 {
            try script.attempt {
                switch script.below(10) {
                case 0, 1: try use(decoder.container(keyedBy: AnyKey.self), script)
                case 2: try use(decoder.container(keyedBy: FewKeys.self), script)
                case 3: try use(decoder.container(keyedBy: OtherKeys.self), script)
                case 4, 5, 6: try use(decoder.unkeyedContainer(), script)
                case 7: script.note(path: decoder.codingPath)
                case 8: note(try anyType(script).init(from: decoder), script)
                default:
                    let container = try decoder.singleValueContainer()
                    script.note(container.decodeNil())
                    func read(_ type: (some Codable).Type) throws -> any Encodable { try container.decode(type) }
                    note(try read(anyType(script)), script)
                }
            }
        }
    }

    private static func use<Key>(_ container: KeyedDecodingContainer<Key>, _ script: Script) throws {
        let keys = container.allKeys
        script.note(keys.map(\.stringValue))
        for _ in 0..<script.below(6) where script.stepsLeft > 0 {
            let name = script.pick(CoderComparison.names + keys.flatMap { repeatElement($0.stringValue, count: 8) })
            guard let key = Key(stringValue: name) else { continue }
            func read<Value: Codable>(_ type: Value.Type) throws -> any Encodable {
                script.below(4) == 0
                    ? try container.decodeIfPresent(type, forKey: key) as Value?
                    : try container.decode(type, forKey: key) as Value
            }
            try script.attempt {
                switch script.below(20) {
                case 0: script.note(container.contains(key))
                case 1: script.note(try container.decodeNil(forKey: key))
                case 2: try use(container.nestedContainer(keyedBy: FewKeys.self, forKey: key), script)
                case 3: try use(container.nestedUnkeyedContainer(forKey: key), script)
                case 4: try use(container.superDecoder(), script)
                case 5: try use(container.superDecoder(forKey: key), script)
                case 6: script.note(try container.decode(Int.self, forKey: key))
                case 7: script.note(try container.decode(UInt8.self, forKey: key))
                case 8: script.note(try container.decode(String.self, forKey: key))
                case 9: script.note(try container.decode(Float.self, forKey: key).bitPattern)
                case 10: script.note(try container.decode(Int32.self, forKey: key))
                case 11: note(try container.decodeIfPresent(Bool.self, forKey: key), script)
                case 12: script.note(path: container.codingPath)
                default: note(try read(anyType(script)), script)
                }
            }
        }
    }

    private static func use(_ container: any UnkeyedDecodingContainer, _ script: Script) throws {
        var container = container
        func read(_ type: (some Codable).Type) throws -> any Encodable { try container.decode(type) }
        for _ in 0..<script.below(8) where script.stepsLeft > 0 {
            try script.attempt {
                switch script.below(14) {
                case 0: script.note(try container.decodeNil())
                case 1: try use(container.nestedContainer(keyedBy: OtherKeys.self), script)
                case 2: try use(container.nestedUnkeyedContainer(), script)
                case 3: try use(container.superDecoder(), script)
                // A copy has a position of its own.
                case 4: try use(container, script)
                case 5: script.note(try container.decode(Int16.self))
                case 6: script.note(try container.decode(Double.self).bitPattern)
                case 7: note(try container.decodeIfPresent(String.self), script)
                case 8: script.note(path: container.codingPath)
                default: note(try read(anyType(script)), script)
                }
            }
            script.note((container.count ?? -1, container.currentIndex, container.isAtEnd))
        }
    }

    private static func note(_ value: any Encodable, _ script: Script) { script.note(CoderComparison.text(of: value)) }
}
