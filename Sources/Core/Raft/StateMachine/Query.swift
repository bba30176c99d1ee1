/// A question that a client can ask a state machine, with its parameters as properties.
///
/// ```swift
/// struct Balance: Query {
///     var account: String
///     func answer(from bank: Bank) -> Int { bank.balances[account, default: 0] }
/// }
/// ```
public protocol Query: Codable, Sendable, QueryForms {
    /// The state machine or application that answers it.
    associatedtype Machine: StateMachine
    /// What the client gets.
    associatedtype Answer: Codable & Equatable & Sendable

    /// The name by which nodes know it. The default is that of the type.
    static var queryName: String { get }

    /// Runs on the state machine's thread, so commands wait for it.
    ///
    /// - Throws: a refusal, whose text the client gets.
    func answer(from machine: Machine) throws -> Answer
}

extension Query {
    public static var queryName: String { "\(Self.self)" }
}

extension TrapSubject {
    /// Names an encoded query without running the program's code.
    package init(query bytes: [UInt8], named name: String) {
        self.init(.query, key: "\(name)/\(StableHash.fnv(bytes))", family: name, text: "query \(name)")
    }
}
