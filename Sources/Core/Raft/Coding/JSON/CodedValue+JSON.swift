extension CodedValue {
    /// Decodes JSON of either style. A field that the type does not have is an error, because it may be a mistyped optional one.
    ///
    /// - Throws: an error with a `jsonFault`.
    package static func value<Value: Decodable>(_ type: Value.Type, fromJSON json: String) throws(RaftError) -> Value {
        do {
            return try withEnoughStack(for: .command) { depth in
                // Numbers are converted only if the text fits in no other way. A type that tries several forms in turn
                // must not take the string "007" for a Decimal, or 2.0 for an Int, if it has a better case for them.
                let exact = JSONNodeDecoder.Pass(convertsNumbers: false)
                do {
                    return try value(type, from: JSONNode.parse(json, maximumDepth: depth), in: exact)
                } catch {
                    guard exact.hasRefusedConvertible else { throw error }
                    let converting = JSONNodeDecoder.Pass(convertsNumbers: true)
                    return try value(type, from: JSONNode.parse(json, maximumDepth: depth), in: converting)
                }
            }
        } catch {
            let fault = error as? JSONFault ?? JSONFault(reason: reason(error))
            throw RaftError(
                .invalidConfiguration, MemberText.escaped(fault.description.cut(toBytes: 1000)), cause: fault)
        }
    }

    /// Returns a value as one line of JSON.
    package static func json(_ value: some Encodable, style: JSONStyle = .coded, maximumBytes: Int = .max)
        throws(RaftError) -> String
    {
        let writer = JSONWriter(style)
        var bytes: [UInt8] = []
        do {
            try withEnoughStack(for: .output) {
                try CBOREncoder.encode(value, into: &bytes, refusesNaN: false, maximumDepth: $0, for: writer)
            }
        } catch { throw RaftError(.invalidConfiguration, reason(error)) }
        let tooLarge = RaftError(.tooLarge, "it has more than \(maximumBytes) bytes")
        guard bytes.count <= maximumBytes else { throw tooLarge }
        guard let json = writer.json(of: bytes[...]) else {
            throw RaftError(.tooLarge, "it has more than \(CBOR.usualDepth) levels")
        }
        guard json.utf8.count <= maximumBytes else { throw tooLarge }
        return json
    }

    /// Shows an encoded value to an operator. `Data` (in hexadecimal), infinity and NaN become strings.
    ///
    /// - Returns: nil if the bytes are no such value.
    package static func json(of bytes: ArraySlice<UInt8>) -> String? { JSONWriter(.coded).json(of: bytes) }

    private static func value<Value: Decodable>(
        _ type: Value.Type, from root: JSONNode, in pass: JSONNodeDecoder.Pass
    ) throws -> Value {
        let value: Value
        do { value = try JSONNodeDecoder(pass: pass, node: root, target: type).value(type) } catch {
            var fault = fault(for: error, in: root)
            if let unknown = root.firstUnknownField {
                fault.reason += "; \(JSONFault(path: unknown.path, reason: "no such field or case"))"
            }
            throw fault
        }
        if let unknown = root.firstUnknownField { throw unknown }
        return value
    }

    private static func fault(for error: any Error, in root: JSONNode) -> JSONFault {
        switch error {
        // The synthesized decoder of an enum says this.
        case DecodingError.typeMismatch(let type, let context)
        where context.debugDescription.hasPrefix("Invalid number of keys"):
            JSONFault(
                path: context.codingPath.map(JSONFault.Step.init), reason: "expected an object with one case of \(type)"
            )
        case DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context),
            DecodingError.keyNotFound(_, let context), DecodingError.dataCorrupted(let context):
            JSONFault(path: context.codingPath.map(JSONFault.Step.init), reason: context.debugDescription)
        default: JSONFault(path: root.pathOfOwnError ?? [], reason: reason(error))
        }
    }
}

extension JSONNode {
    private var children: [(step: JSONFault.Step, node: JSONNode)] {
        switch content {
        case .object(let fields): fields.sorted { $0.key < $1.key }.map { (.field($0.key), $0.value) }
        case .list(let elements): elements.enumerated().map { (.position($0.offset), $0.element) }
        default: []
        }
    }

    fileprivate var firstUnknownField: JSONFault? {
        if let name = unknownFields?.min() {
            let expected =
                askedFields.isEmpty ? "no fields" : "only \(Set(askedFields).sorted().joined(separator: ", "))"
            return JSONFault(path: [.field(name)], reason: "no such field; expected \(expected)")
        }
        for (step, node) in children {
            if let inner = node.firstUnknownField { return JSONFault(path: [step] + inner.path, reason: inner.reason) }
        }
        return nil
    }

    /// The path to the innermost value whose type has thrown an error of its own.
    fileprivate var pathOfOwnError: [JSONFault.Step]? {
        for (step, node) in children {
            if let inner = node.pathOfOwnError { return [step] + inner }
        }
        return hasOwnError ? [] : nil
    }
}
