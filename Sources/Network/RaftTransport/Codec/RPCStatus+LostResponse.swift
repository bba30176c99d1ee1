internal import CRaftProtos
internal import Raft

extension RPCStatus {
    /// The status in the place of a response that the caller would not accept.
    ///
    /// The handler has run. Without details, a client would take the status for a refusal, and would repeat a write.
    static func responseTooLarge(_ byteCount: Int, maximum: Int) -> RPCStatus {
        let arena = MessageArena(budget: 4096)
        defer { withExtendedLifetime(arena) {} }
        var detail = Raft__Client__V1__ErrorDetail()
        raft__client__v1__error_detail__init(&detail)
        detail.code = arena.string(RaftError.Code.tooLarge.description)
        detail.outcome = RAFT__CLIENT__V1__OUTCOME__OUTCOME_UNKNOWN
        return RPCStatus(
            .resourceExhausted, "the response has \(byteCount) bytes; the caller accepts at most \(maximum)",
            details: ProtobufCodec.encode(detail))
    }
}
