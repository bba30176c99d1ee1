/// Numbers the commands and queries that a program declares, as a service of actors does. Metrics and spans take their names
/// only from here, so that a client cannot add any.
package protocol CallList: Sendable {
    var names: [CallName] { get }

    /// Runs none of the program's code.
    func position(ofCommand bytes: ArraySlice<UInt8>) -> Int
    func position(ofQuery name: String) -> Int
    /// Why the command with this output was not applied; nil if it was.
    func refusal(in output: ArraySlice<UInt8>) -> String?
}

/// The labels of one command or query.
package struct CallName: Hashable, Sendable {
    package let kind: String
    package let name: String
    package let isQuery: Bool

    package init(kind: String, name: String, isQuery: Bool) {
        self.kind = kind
        self.name = name
        self.isQuery = isQuery
    }
}
