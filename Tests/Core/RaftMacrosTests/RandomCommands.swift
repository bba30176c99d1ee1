#if Macros
    import Foundation

    @testable import CodingTests
    @testable import Raft

    extension RandomValues {
        mutating func line() -> Plain.Line { .init(product: text(), quantity: number()) }

        mutating func order() -> Plain.Order {
            var order = Plain.Order(
                id: uuid(), placed: Date(timeIntervalSinceReferenceDate: double()), lines: several { $0.line() })
            order.byName = dictionary { ($0.text() + "\($0.below(30))", $0.maybe { $0.line() }) }
            order.byNumber = dictionary { ($0.number(), Data([$0.number()])) }
            order.byID = dictionary { ($0.uuid(), [$0.line(), $0.line()]) }
            order.color = maybe { $0.pick(Color.allCases) }
            order.unmarked = maybe { Unmarked(contents: $0.several { $0.line() }, id: $0.uuid()) }
            order.located = below(10) == 0 ? Located() : nil
            order.box = maybe { .init(content: $0.maybe { $0.number() }, spare: $0.pick([nil, .some(nil), 1])) }
            return order
        }

        /// By way of JSON, because it has private properties.
        private mutating func declared() throws -> Plain.Declared {
            let json = """
                {"count": \(number() as Int32), "observed": 1.5, "first": 1, "second": \(number() as UInt16), \
                "hidden": "h", "a name with more than 23 bytes": -1, \
                "default": [1, 200], "größe": true}
                """
            var value = try JSONDecoder().decode(Plain.Declared.self, from: Data(json.utf8))
            value.inferred = maybe { $0.number() }
            value.note = maybe { $0.text() }
            value.twice = pick([nil, .some(nil), true])
            value.forced = maybe { $0.number() }
            return value
        }

        private mutating func wide() throws -> Plain.Wide {
            let names = "abcdefghijklmnopqrstuvwxy".prefix(23 + below(3))
            let fields = Dictionary(uniqueKeysWithValues: names.map { (String($0), below(2) == 0) })
            return try JSONDecoder().decode(Plain.Wide.self, from: JSONEncoder().encode(fields))
        }

        mutating func command() throws -> Plain.Command {
            switch below(10) {
            case 0, 1: .declare(value: try declared(), note: maybe { $0.text() })
            case 2: .wide(try wide(), .init(), third: double())
            case 3: .all([try command(), try command()])
            case 4: pick([.stop, .repeat(nil), .repeat(number() as Int)])
            default: .place(order())
            }
        }
    }
#endif
