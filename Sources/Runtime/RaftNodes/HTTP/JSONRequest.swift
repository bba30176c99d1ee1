internal import RaftCommandLine
internal import RaftTransport

/// The command or query that the head of an HTTP request asks for, and its options. Pure.
package struct JSONRequest: Sendable {
    static let maximumTimeoutSeconds = 60

    package let call: JSONCall
    /// That of the actor; empty on a node.
    package let id: String
    /// Nil for a query.
    package let key: String?
    let isStream: Bool
    /// The caller's span; nil if it has sent none that is valid.
    let trace: TraceContext?
    private(set) var timeout = Duration.seconds(10)
    /// Where a stream of events begins; nil for after the latest one.
    private(set) var position: EventPosition?

    /// A request for events. The header counts if there is a parameter too, because an `EventSource` resumes with both.
    init(following call: JSONCall, _ head: HTTPHead, _ target: RequestTarget) throws(HTTPFailure) {
        guard head.method == "GET" else { throw HTTPFailure(allowing: "GET") }
        self.call = call
        id = ""
        key = nil
        isStream = true
        trace = nil
        var texts: [String] = []
        for parameter in target.parameters {
            if parameter.hasPrefix("after=") {
                texts.append(String(parameter.dropFirst("after=".count)))
            } else if parameter.hasPrefix("timeout=") {
                timeout = try Self.timeout(in: parameter)
            } else {
                throw HTTPFailure(.invalidParameter, "the only parameters of /events are after and timeout")
            }
        }
        guard let text = head.values(of: "last-event-id").last ?? texts.last else { return }
        position = text == "start" ? .start : EventPosition(text)
        guard position != nil else {
            throw HTTPFailure(
                .invalidParameter, "\"\(text.cut(toBytes: 100))\" is no position; give an event's id, or start")
        }
    }

    var followsEvents: Bool { call.name == EventRequest.queryName }

    /// - Parameter find: returns the call that the path names, given whether the request looks like a query.
    package init(
        _ head: HTTPHead, _ target: RequestTarget, id: String = "",
        find: (_ prefersQuery: Bool) throws(HTTPFailure) -> JSONCall
    ) throws(HTTPFailure) {
        guard head.method == "POST" else { throw HTTPFailure(allowing: "POST") }
        // A browser sends this type to another site only if that site agrees, which this one never does.
        guard head.mediaTypes(in: "content-type").map(\.name) == [HTTPPage.json] else {
            throw HTTPFailure(.unsupportedMediaType, "send the header Content-Type: application/json")
        }

        let accepted = AcceptedTypes(head)
        // Only a query has a stream.
        var onlyReads = accepted.stream > 0 && accepted.json == 0
        for parameter in target.parameters {
            if RequestTarget.isFlag(parameter, named: "query") {
                onlyReads = true
            } else {
                timeout = try Self.timeout(in: parameter)
            }
        }
        call = try find(onlyReads || accepted.stream > 0)
        guard call.isQuery || !onlyReads else {
            throw HTTPFailure(.notAQuery, "\(call.name) is no query; ?query and text/event-stream are only for queries")
        }
        isStream = call.isQuery && accepted.stream > 0 && accepted.stream >= accepted.json
        self.id = id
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
        guard let key = keys.first else {
            guard let name = head.names.first(where: resemblesKey) else { return nil }
            throw HTTPFailure(
                .invalidKey, "the header \(name.prefix(64)) would not make a retry safe; name it Idempotency-Key")
        }
        // The parser replaces bytes that are not UTF-8, so different keys could become equal.
        guard keys.count == 1, (1...255).contains(key.utf8.count), key.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7F })
        else {
            throw HTTPFailure(.invalidKey, "send one Idempotency-Key of 1 to 255 printable ASCII characters")
        }
        return key
    }

    private static func resemblesKey(_ name: String) -> Bool {
        // Every request without a key passes here, and few headers have these letters.
        guard name.utf8.contains(where: { "dD".utf8.contains($0) }),
            name.utf8.contains(where: { "mMyY".utf8.contains($0) })
        else { return false }
        let letters: String = name.lowercased().filter(\.isLetter)
        return letters.contains("idempot") || SimilarName.closest(to: letters, ["idempotencykey"]) != nil
    }
}
