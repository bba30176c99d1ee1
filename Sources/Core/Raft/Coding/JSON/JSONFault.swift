/// Why JSON does not fit a type, and where.
package struct JSONFault: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Step: Equatable, Sendable, CustomStringConvertible {
        case field(String)
        case position(Int)

        init(_ key: any CodingKey) {
            self = if let key = key as? PositionKey { .position(key.position) } else { .field(key.stringValue) }
        }

        package var description: String {
            switch self {
            case .field(let name): name
            case .position(let position): "\(position)"
            }
        }
    }

    /// The path to the value that is wrong or missing. Empty for the top-level value, and for text that is not JSON.
    package var path: [Step] = []
    /// It may quote the caller's text, as the path does. Neither is escaped or shortened.
    package var reason: String

    package var description: String {
        path.isEmpty ? reason : "\(path.map(\.description).joined(separator: ".")): \(reason)"
    }
}

extension RaftError {
    /// Set in every error of ``CodedValue/value(_:fromJSON:)``.
    package var jsonFault: JSONFault? { cause as? JSONFault }
}
