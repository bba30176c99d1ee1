package import CRaftProtos
internal import Raft
internal import RaftTransport

extension MemberStatus.Certificates: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__certificates__init, Self(identity: "", notAfter: 0, daysLeft: 0, authorityNotAfter: 0))
    package mutating func map(_ message: inout Raft__Admin__V1__Certificates, _ field: FieldMapper) {
        field(&identity, &message.identity)
        field(&notAfter, &message.not_after)
        daysLeft = field.clamped(daysLeft, &message.days_left)
        field(&authorityNotAfter, &message.authority_not_after)
        field(&listNextUpdate, &message.list_next_update)
        field(&revokedCount, &message.revoked_count)
        field(&reloadCount, &message.reload_count)
        field(&failureCount, &message.failure_count)
        field(&droppedCount, &message.dropped_count)
        field(&problem, &message.problem)
        field.list(&inUse, &message.in_use, &message.n_in_use)
        field(&isRevoked, &message.is_revoked)
    }
}

/// `raft.admin.v1.ReloadCertificatesRequest`, which has no fields.
package struct ReloadCertificatesRequest: Hashable, MappedMessage {
    package init() {}
    package static let format = MessageFormat(raft__admin__v1__reload_certificates_request__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__ReloadCertificatesRequest, _ field: FieldMapper) {}
}

/// `raft.admin.v1.ReloadCertificatesResponse`.
package struct ReloadCertificatesResponse: Hashable, MappedMessage {
    package var certificates: MemberStatus.Certificates
    package var droppedCount: UInt64
    package var stillAdmitted: String?

    package init(certificates: MemberStatus.Certificates, droppedCount: UInt64) {
        self.certificates = certificates
        self.droppedCount = droppedCount
    }

    package static let format = MessageFormat(
        raft__admin__v1__reload_certificates_response__init,
        Self(certificates: MemberStatus.Certificates.format.blank, droppedCount: 0), budget: 65_536)
    package mutating func map(_ message: inout Raft__Admin__V1__ReloadCertificatesResponse, _ field: FieldMapper) {
        var found = Optional(certificates)
        field.message(&found, &message.certificates)
        if found == nil { field.refusal = RPCStatus(.invalidArgument, "the answer contains no certificates") }
        certificates = found ?? certificates
        field(&droppedCount, &message.dropped_count)
        field(&stillAdmitted, &message.still_admitted)
    }
}
