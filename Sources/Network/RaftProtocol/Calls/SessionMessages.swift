package import CRaftProtos
package import Raft

// The messages for sessions in Protos/calls.proto and Protos/admin.proto.

extension SessionRequest {
    /// Decodes a session request; nil if the message has none.
    package init?(_ message: UnsafePointer<Raft__Client__V1__SessionRequest>?) {
        guard let message else { return nil }
        self.init(
            session: SessionID(message.pointee.session), sequence: message.pointee.sequence,
            lowestUnanswered: message.pointee.lowest_unanswered)
    }
}

extension SessionRequest: MappedMessage {
    package static let format = MessageFormat(
        raft__client__v1__session_request__init, Self(session: SessionID(0), sequence: 0, lowestUnanswered: 0))
    package mutating func map(_ message: inout Raft__Client__V1__SessionRequest, _ field: FieldMapper) {
        field(&session, &message.session)
        field(&sequence, &message.sequence)
        field(&lowestUnanswered, &message.lowest_unanswered)
    }
}

extension WireWriter {
    package mutating func put(_ field: UInt32, _ request: SessionRequest?) {
        guard let request else { return }
        put(message: field) {
            $0.put(1, request.session.rawValue)
            $0.put(2, request.sequence)
            $0.put(3, request.lowestUnanswered)
        }
    }
}

package struct RegisterSessionRequest: Hashable, MappedMessage {
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(forwards: Bool = false) { self.forwards = forwards }
    package static let format = MessageFormat(raft__client__v1__register_session_request__init, Self())
    package mutating func map(_ message: inout Raft__Client__V1__RegisterSessionRequest, _ field: FieldMapper) {
        field(&forwards, &message.forward)
    }
}

package struct RegisterSessionResponse: Hashable, MappedMessage {
    package var session: SessionID
    package init(session: SessionID) { self.session = session }

    package static let format = MessageFormat(
        raft__client__v1__register_session_response__init, Self(session: SessionID(0)))
    package mutating func map(_ message: inout Raft__Client__V1__RegisterSessionResponse, _ field: FieldMapper) {
        field(&session, &message.session)
    }
}

package struct KeepSessionRequest: Hashable, MappedMessage {
    package var session: SessionID
    package var lowestUnanswered: UInt64
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(session: SessionID, lowestUnanswered: UInt64, forwards: Bool = false) {
        self.forwards = forwards
        self.session = session
        self.lowestUnanswered = lowestUnanswered
    }

    package static let format = MessageFormat(
        raft__client__v1__keep_session_request__init, Self(session: SessionID(0), lowestUnanswered: 0))
    package mutating func map(_ message: inout Raft__Client__V1__KeepSessionRequest, _ field: FieldMapper) {
        field(&session, &message.session)
        field(&lowestUnanswered, &message.lowest_unanswered)
        field(&forwards, &message.forward)
    }
}

package struct CloseSessionRequest: Hashable, MappedMessage {
    package var session: SessionID
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(session: SessionID, forwards: Bool = false) {
        self.session = session
        self.forwards = forwards
    }

    package static let format = MessageFormat(
        raft__client__v1__close_session_request__init, Self(session: SessionID(0)))
    package mutating func map(_ message: inout Raft__Client__V1__CloseSessionRequest, _ field: FieldMapper) {
        field(&session, &message.session)
        field(&forwards, &message.forward)
    }
}

package struct SessionResponse: Hashable, MappedMessage {
    package init() {}
    package static let format = MessageFormat(raft__client__v1__session_response__init, Self())
    package mutating func map(_ message: inout Raft__Client__V1__SessionResponse, _ field: FieldMapper) {}
}

package struct ListSessionsRequest: Hashable, MappedMessage {
    package init() {}
    package static let format = MessageFormat(raft__admin__v1__list_sessions_request__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__ListSessionsRequest, _ field: FieldMapper) {}
}

extension SessionList: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__list_sessions_response__init,
        Self(sessions: [], applied: 0, repeatedCount: 0, refusedCount: 0, expiredCount: 0), budget: 1 << 20)
    package mutating func map(_ message: inout Raft__Admin__V1__ListSessionsResponse, _ field: FieldMapper) {
        field.messages(&sessions, &message.sessions, &message.n_sessions)
        field(&applied, &message.applied_index)
        repeatedCount = field.clamped(repeatedCount, &message.repeated_count)
        refusedCount = field.clamped(refusedCount, &message.refused_count)
        expiredCount = field.clamped(expiredCount, &message.expired_count)
    }
}

extension SessionSummary: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__session__init,
        Self(id: SessionID(0), lastActive: 0, lowestUnanswered: 0, replyCount: 0, replyBytes: 0))
    package mutating func map(_ message: inout Raft__Admin__V1__Session, _ field: FieldMapper) {
        field(&id, &message.id)
        field(&lastActive, &message.last_active)
        field(&lowestUnanswered, &message.lowest_unanswered)
        replyCount = field.clamped(replyCount, &message.reply_count)
        replyBytes = field.clamped(replyBytes, &message.reply_bytes)
    }
}
