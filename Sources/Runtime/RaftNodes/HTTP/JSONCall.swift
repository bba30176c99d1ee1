internal import RaftCommandLine
internal import RaftProtocol
internal import RaftTransport

/// Translates one type of command or query, and its results, between JSON and the bytes that replicas take.
///
/// Both directions run the program's code.
package final class JSONCall: Sendable {
    package typealias Encode = @Sendable (_ json: String, _ id: String, _ key: String?) throws -> [UInt8]
    package typealias DecodeResult = @Sendable ([UInt8]) throws -> String

    /// Below the limit of other messages, because JSON takes many times its size while it is decoded.
    static let maximumBytes = 1 << 20

    /// For a query, the name that replicas know.
    let name: String
    let isQuery: Bool
    /// Nil unless it goes to an actor.
    package let labels: CallName?
    /// The metrics count it like this call of our own protocol.
    let countedMethod: Method
    /// Names the call for the case that its translation traps.
    let subject: @Sendable (_ id: String, _ hashOfJSON: UInt64) -> TrapSubject
    /// Why no client may make this call; nil if the rules decide.
    package let refusal: @Sendable (_ id: String) -> String?
    private let encode: Encode
    let decodeResult: DecodeResult

    package init(
        _ name: String, isQuery: Bool, labels: CallName? = nil, countedMethod: Method,
        subject: @escaping @Sendable (String, UInt64) -> TrapSubject,
        refusal: @escaping @Sendable (String) -> String? = { _ in nil }, encode: @escaping Encode,
        decodeResult: @escaping DecodeResult
    ) {
        self.name = name
        self.isQuery = isQuery
        self.labels = labels
        self.countedMethod = countedMethod
        self.subject = subject
        self.refusal = refusal
        self.encode = encode
        self.decodeResult = decodeResult
    }

    /// The method whose roles may make this call.
    var method: Method { isQuery ? ClientMethods.ask : ClientMethods.propose }

    /// No bytes mean `{}`.
    func encode(json bytes: [UInt8], id: String = "", key: String? = nil) throws -> [UInt8] {
        guard let json = SavedText.text(bytes) else { throw HTTPFailure(.invalidJSON, "the body is not UTF-8") }
        return try encode(json.isEmpty ? "{}" : json, id, key)
    }

    /// Translates the answer to a query.
    package static func json<Answer: Codable>(of type: Answer.Type, in bytes: [UInt8]) throws -> String {
        try CodedValue.json(CodedValue.message(type, from: bytes, isStrict: false), style: .readable)
    }
}
