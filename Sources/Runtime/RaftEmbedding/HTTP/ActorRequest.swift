/// What the head of an HTTP request asks of an actor. Pure.
struct ActorRequest: Sendable {
    static let maximumTimeoutSeconds = 60

    let call: JSONCall
    let id: String
    /// Nil for a query.
    let key: String?
    let isStream: Bool
    /// The caller's span; nil if it has sent none that is valid.
    let trace: TraceContext?
    private(set) var timeout = Duration.seconds(10)

    /// Returns nil for `GET /actors`.
    init?(_ head: HTTPHead, _ table: JSONCallTable) throws(HTTPFailure) {
        let target = try RequestTarget(head.target)
        let path = target.segments
        if path == ["actors"] {
            guard head.method == "GET" || head.method == "HEAD" else { throw HTTPFailure(allowing: "GET, HEAD") }
            return nil
        }
        guard path.count == 4, path[0] == "actors" else {
            throw HTTPFailure(.unknownPath, "use GET /actors or POST /actors/KIND/ID/NAME; write a / in an id as %2F")
        }
        guard head.method == "POST" else { throw HTTPFailure(allowing: "POST") }
        // A browser sends this type to another site only if that site agrees, which a host never does.
        guard head.mediaTypes(in: "content-type") == [HTTPPage.json] else {
            throw HTTPFailure(.unsupportedMediaType, "send the header Content-Type: application/json")
        }

        isStream = head.mediaTypes(in: "accept").contains(EventStream.mediaType)
        var onlyReads = isStream
        for parameter in target.parameters {
            // Most libraries cannot write a parameter without an equals sign.
            if ["query", "query=", "query=true"].contains(parameter) {
                onlyReads = true
            } else {
                timeout = try Self.timeout(in: parameter)
            }
        }
        call = try table.call(named: path[3], of: path[1], prefersQuery: onlyReads)
        guard call.isQuery || !onlyReads else {
            throw HTTPFailure(.notAQuery, "\(call.name) is a message; ?query and text/event-stream are for queries")
        }
        id = path[2]
        guard (1...255).contains(id.utf8.count) else {
            throw HTTPFailure(.invalidID, "the actor's id has \(id.utf8.count) bytes; it must have 1 to 255")
        }
        key = call.isQuery ? nil : try Self.key(in: head)
        trace = head.values(of: "traceparent").first.flatMap {
            TraceContext(traceparent: $0, tracestate: head.values(of: "tracestate").joined(separator: ","))
        }
    }

    private static func timeout(in parameter: String) throws(HTTPFailure) -> Duration {
        let name = "timeout="
        guard parameter.hasPrefix(name), let seconds = Int(parameter.dropFirst(name.count)),
            (1...maximumTimeoutSeconds).contains(seconds)
        else {
            throw HTTPFailure(
                .invalidParameter,
                "the only parameters are query, and timeout=SECONDS from 1 to \(maximumTimeoutSeconds); put fields in the body"
            )
        }
        return .seconds(seconds)
    }

    private static func key(in head: HTTPHead) throws(HTTPFailure) -> String? {
        let keys = head.values(of: "idempotency-key")
        guard let key = keys.first else { return nil }
        // The parser replaces bytes that are not UTF-8, so different keys could become equal.
        guard keys.count == 1, (1...255).contains(key.utf8.count), key.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7F })
        else {
            throw HTTPFailure(.invalidKey, "send one Idempotency-Key of 1 to 255 printable ASCII characters")
        }
        return key
    }

    /// The same as for this call from any other client, so that one hold covers both.
    var subject: TrapSubject {
        call.isQuery ? TrapSubject(query: call.fullName, of: id) : TrapSubject(message: call.name, to: call.kind, id)
    }
}

extension HTTPHead {
    /// The types that a header lists, without their parameters.
    fileprivate func mediaTypes(in name: String) -> [String] {
        values(of: name).flatMap { Array($0.utf8).split(separator: UInt8(ascii: ",")) }.map { item in
            let type = item.drop { $0 <= UInt8(ascii: " ") }.prefix {
                $0 > UInt8(ascii: " ") && $0 != UInt8(ascii: ";")
            }
            let text = String(decoding: type, as: UTF8.self)
            // Changing the case is slow, and nearly never needed.
            return text == HTTPPage.json ? text : text.lowercased()
        }
    }
}
