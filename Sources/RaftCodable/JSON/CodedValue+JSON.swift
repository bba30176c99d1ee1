package import Raft

extension CodedValue {
    /// Decodes JSON. A field that the type does not have is an error, because it may be a mistyped optional one.
    package static func value<Value: Decodable>(_ type: Value.Type, fromJSON json: String) throws(RaftError) -> Value {
        do {
            return try withEnoughStack(for: .command) { depth in
                let node = try JSONNode.parse(json, maximumDepth: depth)
                let result = Result { try JSONNodeDecoder(node: node, target: type).value(type) }
                let unknown = node.firstUnknownField
                switch result {
                case .success(let value):
                    guard let (path, asked) = unknown else { return value }
                    let expected = asked.isEmpty ? "no fields" : "only \(Set(asked).sorted().joined(separator: ", "))"
                    throw JSONNode.Malformed(description: "\(path): no such field; expected \(expected)")
                case .failure(let error):
                    let more = unknown.map { "; \($0.path): no such field or case" } ?? ""
                    throw JSONNode.Malformed(description: explanation(of: error) + more)
                }
            }
        } catch {
            throw RaftError(.invalidConfiguration, MemberText.escaped(reason(error).cut(toBytes: 1000)))
        }
    }

    /// Returns a value as one line of JSON, in the form of ``json(of:)``.
    package static func json(_ value: some Encodable, maximumBytes: Int = .max) throws(RaftError) -> String {
        let bytes: [UInt8]
        do { bytes = try message(value) } catch { throw RaftError(.invalidConfiguration, reason(error)) }
        let tooLarge = RaftError(.tooLarge, "it has more than \(maximumBytes) bytes")
        guard bytes.count <= maximumBytes else { throw tooLarge }
        guard let json = json(of: bytes[...]) else {
            throw RaftError(.tooLarge, "it has more than \(CBOR.usualDepth) levels")
        }
        guard json.utf8.count <= maximumBytes else { throw tooLarge }
        return json
    }

    /// Rewords what the synthesized decoder of an enum says.
    private static func explanation(of error: any Error) -> String {
        guard case DecodingError.typeMismatch(let type, let context) = error,
            context.debugDescription.hasPrefix("Invalid number of keys")
        else { return reason(error) }
        let text = "expected an object with one case of \(type)"
        return reason(DecodingError.dataCorrupted(.init(codingPath: context.codingPath, debugDescription: text)))
    }
}

extension JSONNode {
    /// With the fields that its object was asked for.
    fileprivate var firstUnknownField: (path: String, asked: [String])? {
        if let name = unknownFields?.min() { return (name, askedFields) }
        switch content {
        case .object(let fields):
            for (name, node) in fields.sorted(by: { $0.key < $1.key }) {
                if let (path, asked) = node.firstUnknownField { return ("\(name).\(path)", asked) }
            }
        case .list(let elements):
            for (position, node) in elements.enumerated() {
                if let (path, asked) = node.firstUnknownField { return ("\(position).\(path)", asked) }
            }
        default: break
        }
        return nil
    }
}
