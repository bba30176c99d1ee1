internal import Raft
internal import RaftProcess
package import RaftStorage

/// One row of ``SettingTable``.
package struct Setting: Sendable {
    /// Where a setting applies.
    package enum Scope: Sendable {
        /// Only the key-value server.
        case server
        /// A single node: the server's, or that of a program's state machine.
        case node
        case host
        case all

        func contains(_ kind: NodeStart.Starter) -> Bool {
            switch self {
            case .server: kind == .server
            case .node: kind != .host
            case .host: kind == .host
            case .all: true
            }
        }
    }

    package let flag: String
    package let scope: Scope
    package let value: Value
    package let isRequired: Bool
    /// Without one of these flags, this one would have no effect.
    let needs: [String]
    private let ownDefault: String?
    private let text: String

    /// - Parameters:
    ///   - help: says "node", also for a host.
    ///   - default: only if the field does not show it.
    init(
        _ flag: String, _ scope: Scope, _ value: Value, isRequired: Bool = false, needs: [String] = [],
        default: String? = nil, _ help: String
    ) {
        (self.flag, self.scope, self.value, self.isRequired) = (flag, scope, value, isRequired)
        (self.needs, ownDefault, text) = (needs, `default`, help)
    }

    package static func variable(of flag: String) -> String {
        "RAFT_" + flag.dropFirst(2).uppercased().replacing("-", with: "_")
    }

    package var variable: String { Self.variable(of: flag) }

    package func help(for kind: NodeStart.Starter) -> String {
        kind == .host ? text.replacing("node", with: "host") : text
    }

    package func shownDefault(for kind: NodeStart.Starter) -> String? { ownDefault ?? value.shown?(ServePlan(kind)) }
}

extension Setting {
    /// The text of a setting, as it was given.
    struct Given {
        let text: String
        let flag: String
        /// The flag or the variable, whichever was used.
        let source: String

        func refusal(_ advice: String) -> Failure { Failure(.usage, "\(flag) \"\(text)\": \(advice)") }
    }

    /// How a setting is written, and where it goes.
    package struct Value: Sendable {
        typealias Field<Wrapped> = any WritableKeyPath<ServePlan, Wrapped> & Sendable
        typealias Setter<Wrapped> = @Sendable (inout ServePlan, Wrapped) throws -> Void

        /// What the help calls the value; nil for a switch.
        package let name: String?
        package private(set) var range: String?
        fileprivate var shown: (@Sendable (ServePlan) -> String)?
        /// Throws a ``Failure``.
        let set: Setter<Given>

        static func on(_ set: @escaping @Sendable (inout ServePlan) throws -> Void) -> Value {
            Value(name: nil) { plan, _ in try set(&plan) }
        }

        static func text(_ name: String, range: String? = nil, _ set: @escaping Setter<Given>) -> Value {
            Value(name: name, range: range, set: set)
        }

        static func choice<Choice: CaseIterable & RawRepresentable<String> & Sendable>(
            _ name: String, of _: Choice.Type, _ set: @escaping Setter<Choice>
        ) -> Value {
            let all = Choice.allCases.map { $0.rawValue }.joined(separator: ", ")
            return text(name, range: all) { plan, given in
                guard let choice = Choice(rawValue: given.text.lowercased()) else {
                    throw given.refusal("write one of \(all)")
                }
                try set(&plan, choice)
            }
        }

        static func file(_ field: Field<String?>) -> Value { text("file") { $0[keyPath: field] = $1.text } }

        static func address(_ set: @escaping Setter<String>) -> Value {
            text("host:port") { plan, given in
                try MembersArgument.checkAddress(given.text, given.flag, anyPort: plan.process.kind == .server)
                try set(&plan, given.text)
            }
        }

        static func command(_ field: Field<[String]?>) -> Value {
            text("command") { $0[keyPath: field] = try CommandWords.split($1.text, $1.flag) }
        }

        static func integer(_ range: ClosedRange<Int>, unit: String = "", _ set: @escaping Setter<Int>) -> Value {
            let limits = "\(range.lowerBound) to \(range.upperBound)"
            return text("n", range: range.upperBound == .max ? "\(range.lowerBound) or more" : limits) { plan, given in
                guard let number = Int(given.text), range.contains(number) else {
                    let hint = Int(given.text) == nil ? "; write a number without a unit" : ""
                    throw given.refusal("must be \(limits)\(unit)\(hint)")
                }
                try set(&plan, number)
            }
        }

        static func integer(_ field: Field<Int>, _ range: ClosedRange<Int>, unit: String = "") -> Value {
            var value = integer(range, unit: unit) { $0[keyPath: field] = $1 }
            value.shown = { "\($0[keyPath: field])" }
            return value
        }

        /// A number of bytes, which may be written in MiB or GiB.
        static func size(minimumMiB: Int, _ set: @escaping Setter<Int>) -> Value {
            let limits = "\(minimumMiB)MiB to 1024GiB"
            return text("size", range: limits) { plan, given in
                let digits = given.text.prefix { $0.isNumber }
                let shifts = ["": 0, "MiB": 20, "Mi": 20, "GiB": 30, "Gi": 30]
                guard let shift = shifts[String(given.text.dropFirst(digits.count))], let number = Int(digits),
                    number <= (1 << 40) >> shift, number << shift >= minimumMiB << 20
                else { throw given.refusal("must be \(limits); write bytes, or a number with MiB or GiB") }
                try set(&plan, number << shift)
            }
        }

        static func time(_ range: ClosedRange<Duration> = .anyTime, _ set: @escaping Setter<Duration>) -> Value {
            let least = TimeArgument(range.lowerBound).text
            let isOpen = range.upperBound == ClosedRange.anyTime.upperBound
            let limits = isOpen ? "\(least) or more" : "\(least) to \(TimeArgument(range.upperBound).text)"
            return text("time", range: limits) { plan, given in
                let time: Duration
                do { time = try TimeArgument(parsing: given.text).duration } catch {
                    throw Failure(.usage, "\(given.source): \(error)")
                }
                guard range.contains(time) else {
                    throw Failure(.usage, "\(given.source) \(given.text): must be \(limits)")
                }
                try set(&plan, time)
            }
        }

        static func time(_ field: Field<Duration>, _ range: ClosedRange<Duration> = .anyTime) -> Value {
            var value = time(range) { $0[keyPath: field] = $1 }
            value.shown = { TimeArgument($0[keyPath: field]).text }
            return value
        }
    }
}

extension ClosedRange<Duration> {
    static let anyTime = from(.milliseconds(1))
    static let upToADay = Duration.milliseconds(1)...Duration.seconds(86_400)

    static func from(_ least: Duration) -> Self { least...Duration.seconds(36_500 * 86_400) }
}
