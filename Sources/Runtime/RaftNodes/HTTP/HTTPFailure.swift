internal import RaftRouting
internal import RaftTransport

/// An error as an HTTP client gets it.
package struct HTTPFailure: Error {
    /// Clients rely on these names and on their statuses: see docs/library/http.md.
    package enum Reason: String {
        case malformed, invalidJSON, invalidID, invalidKey, invalidParameter, notAQuery
        case notAuthorized, unknownPath, unknownKind, unknownCall, wrongMethod, compacted, historyReplaced
        case tooSlow, tooLarge, unsupportedMediaType, keyReused, refused, overloaded, headerTooLarge
        case lostResult, unavailable, held, noMemory, needsUpgrade, outcomeUnknown

        var status: Int {
            switch self {
            case .malformed, .invalidJSON, .invalidID, .invalidKey, .invalidParameter, .notAQuery: 400
            case .notAuthorized: 403
            case .unknownPath, .unknownKind, .unknownCall: 404
            case .wrongMethod: 405
            case .tooSlow: 408
            case .compacted, .historyReplaced: 410
            case .tooLarge: 413
            case .unsupportedMediaType: 415
            case .keyReused, .refused: 422
            // Many clients repeat a 503 by themselves, and the next host may not know of the hold yet.
            case .held: 423
            case .overloaded: 429
            case .headerTooLarge: 431
            case .lostResult: 500
            case .unavailable, .noMemory, .needsUpgrade: 503
            case .outcomeUnknown: 504
            }
        }

        /// The status under which the metrics count the same failure in our own protocol.
        var code: RPCStatus.Code {
            switch self {
            case .notAuthorized: .permissionDenied
            case .overloaded: .resourceExhausted
            case .unavailable: .unavailable
            case .lostResult, .outcomeUnknown: .unknown
            default: .invalidArgument
            }
        }
    }

    static let stopping = HTTPFailure(.unavailable, "this process is stopping; call another one")

    let reason: Reason
    let message: String
    var mayHaveApplied: Bool
    /// Whether it is the final answer of a replica, which has counted it.
    let isFromReplica: Bool
    /// The path to the part of the JSON that is wrong.
    private var field: [JSONFault.Step]?
    private var allowedMethods: String?
    /// The message that this release does not know or cannot decode, as a `ReleaseOutline` names it.
    package var undecodable: String?

    package init(_ reason: Reason, _ message: String, mayHaveApplied: Bool = false, isFromReplica: Bool = false) {
        self.reason = reason
        self.message = message
        self.mayHaveApplied = mayHaveApplied
        self.isFromReplica = isFromReplica
    }

    init(allowing methods: String) {
        self.init(.wrongMethod, "this path takes only \(methods)")
        allowedMethods = methods
    }

    init(_ refusal: HTTPRefusal) {
        let reason: Reason =
            switch refusal {
            case .malformed: .malformed
            case .slow: .tooSlow
            case .largeHead: .headerTooLarge
            case .largeBody: .tooLarge
            }
        self.init(reason, refusal.message)
    }

    /// For an error on the way to a call's result.
    init(_ error: any Error) {
        switch error {
        case let failure as HTTPFailure: self = failure
        case let error as RaftClientError:
            let reason = Self.reason(of: error)
            self.init(
                reason, error.message, mayHaveApplied: error.outcome == .unknown,
                isFromReplica: reason != .unavailable && reason != .outcomeUnknown)
        case let error as RaftError where error.isHeld: self.init(.held, error.message)
        case let error as RaftError:
            self.init(error.jsonFault == nil ? .refused : .invalidJSON, error.message)
            field = error.jsonFault?.path
        default: self.init(.refused, "\(error)")
        }
    }

    /// During a rollout, the refusal of a message that another host knows is not final.
    func considering(_ readers: MessageReaders?) -> HTTPFailure {
        guard let undecodable, let refusal = readers?.rules.refusal(ofUndecodable: undecodable, because: message) else {
            return self
        }
        return HTTPFailure(.needsUpgrade, refusal.message)
    }

    private static func reason(of error: RaftClientError) -> Reason {
        if error.reason == .held { return .held }
        // Clients repeat a call after `outcomeUnknown`, but the reply would be too large again.
        if error.reason == .node(.replyDropped) { return .lostResult }
        if error.code == .outcomeUnknown { return .outcomeUnknown }
        if error.code == .compacted { return .compacted }
        if error.code == .historyReplaced { return .historyReplaced }
        switch error.reason {
        case .node(.keyReused): return .keyReused
        // Without this reason, `notAuthorized` is about the certificate of a member.
        case .node(.notAuthorized): return .notAuthorized
        case .node(.tooLarge): return .tooLarge
        case .node(.overloaded): return .overloaded
        case .node(.unsupportedByMembers): return .needsUpgrade
        case .noMemory: return .noMemory
        default: return error.code == .refused ? .refused : .unavailable
        }
    }

    /// One line, without its end.
    var json: String {
        var text = #"{"reason":"\#(reason.rawValue)","mayHaveApplied":\#(mayHaveApplied)"#
        if let field {
            let steps = field.map { step in
                if case .field(let name) = step { JSONText.quoted(name.cut(toBytes: 255)) } else { step.description }
            }
            text += #","field":[\#(steps.joined(separator: ","))]"#
        }
        return text + #","message":\#(JSONText.quoted(message))}"#
    }

    var page: HTTPPage { HTTPPage(reason.status, json + "\n", type: HTTPPage.json, allow: allowedMethods) }
}
