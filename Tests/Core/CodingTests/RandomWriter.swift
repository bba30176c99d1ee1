/// Uses encoders in every way that the protocols allow, as the current ``CoderComparison/Script`` says: containers of any kind,
/// several times, in any order, after errors, and also those of outer values and of finished ones.
final class RandomWriter: Encodable {
    private typealias AnyKey = CoderComparison.AnyKey

    private let values: [any Encodable]
    private var encoders: [any Encoder] = []
    private var maps: [KeyedEncodingContainer<AnyKey>] = []
    private var lists: [any UnkeyedEncodingContainer] = []
    private var script: CoderComparison.Script { .current }

    init(values: [any Encodable]) { self.values = values }

    private var value: any Encodable {
        switch script.below(12) {
        case 0, 1, 2: self
        case 3: [self, nil]
        case 4: ["only": self]
        default: script.pick(values)
        }
    }

    func encode(to encoder: any Encoder) throws {
        encoders.append(encoder)
        if script.below(4) > 0 { try useEncoder(encoder) }
        for _ in 0..<script.pick([0, 2, 5, 30]) where script.stepsLeft > 0 {
            try script.attempt {
                switch script.below(9) {
                case 0..<5 where !maps.isEmpty: try useMap(maps[script.place(among: maps.count)])
                case 0..<8 where !lists.isEmpty: try useList(lists[script.place(among: lists.count)])
                default: try useEncoder(encoders[script.place(among: encoders.count)])
                }
            }
        }
    }

    private func useEncoder(_ encoder: any Encoder) throws {
        script.note(path: encoder.codingPath)
        var single = encoder.singleValueContainer()
        switch script.below(16) {
        case 0: try single.encodeNil()
        case 1: try single.encode(value)
        case 2: try script.pick(values).encode(to: encoder)
        case 3..<8: lists.append(encoder.unkeyedContainer())
        default: maps.append(encoder.container(keyedBy: AnyKey.self))
        }
    }

    private func useMap(_ map: KeyedEncodingContainer<AnyKey>) throws {
        var map = map
        let key = AnyKey(stringValue: script.below(3) == 0 ? "\(script.below(40))" : script.pick(CoderComparison.names))
        switch script.below(20) {
        case 0: try map.encodeNil(forKey: key)
        case 1: maps.append(map.nestedContainer(keyedBy: AnyKey.self, forKey: key))
        case 2: lists.append(map.nestedUnkeyedContainer(forKey: key))
        case 3: encoders.append(map.superEncoder())
        case 4: encoders.append(map.superEncoder(forKey: key))
        case 5: try map.encode(script.below(600) - 300, forKey: key)
        case 6: try map.encode(Int8(-1), forKey: key)
        case 7: try map.encode(script.pick([0.5, Double.nan]), forKey: key)
        case 8: try map.encode(UInt16(1), forKey: key)
        case 9: try map.encodeIfPresent(script.pick(["text", nil]), forKey: key)
        case 10: try map.encodeConditional(self, forKey: key)
        case 11: script.note(path: map.codingPath)
        default: try map.encode(value, forKey: key)
        }
    }

    private func useList(_ list: any UnkeyedEncodingContainer) throws {
        var list = list
        switch script.below(14) {
        case 0: try list.encodeNil()
        case 1: maps.append(list.nestedContainer(keyedBy: AnyKey.self))
        case 2: lists.append(list.nestedUnkeyedContainer())
        case 3: encoders.append(list.superEncoder())
        case 4: try list.encode(true)
        case 5: try list.encode(script.pick([-0.0, Float.nan]))
        case 6: try list.encode(contentsOf: [1, 300] as [UInt16])
        case 7: script.note(path: list.codingPath)
        default: try list.encode(value)
        }
        script.note(list.count)
    }
}
