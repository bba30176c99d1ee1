import RaftProtocol
import RaftTransport
import Testing

@testable import RaftAdminTool

@Suite("The members that a revocation concerns")
struct CertificateSurveyTests {
    /// Whether revoking serial 01 of the authority aa shuts node 1 out.
    ///
    /// - Parameter inUse: nil if the node is silent.
    private func isShutOut(inUse: [String]?, expiry: Int64? = nil, isRevoked: Bool = false, members: Set<NodeID> = [1])
        -> Bool
    {
        var survey = CertificateSurvey(endpoints: [], members: members)
        if let inUse {
            var own = MemberStatus.Certificates(identity: "", notAfter: 100, daysLeft: 0, authorityNotAfter: 0)
            own.inUse = inUse
            own.isRevoked = isRevoked
            survey.certificates[1] = own
        }
        var revoked = RevokedSerials()
        revoked.insert(["01"], of: "aa")
        return survey.members(shutOutBy: revoked, expiries: expiry.map { [1: $0] } ?? [:]) == [1]
    }

    @Test("A member counts if any certificate that it presents is revoked, unless it is out already")
    func answering() {
        #expect(isShutOut(inUse: ["bb 02", "aa 01"]))
        #expect(!isShutOut(inUse: ["aa 02", "bb 01"], expiry: 100))
        #expect(!isShutOut(inUse: ["aa 01"], isRevoked: true))
        #expect(!isShutOut(inUse: ["aa 01"], members: [2]))
    }

    @Test("A silent member counts if it may use a revoked certificate")
    func unknown() {
        #expect(isShutOut(inUse: nil, expiry: 1) && !isShutOut(inUse: nil))
    }

    @Test("The status says when no member with data is set to make backups")
    func missingBackups() {
        func line(_ settings: String?...) -> String? {
            let members = settings.map { backups -> (id: NodeID, safeguards: Safeguards?) in
                var safeguards = Safeguards()
                safeguards.backups = backups
                return (1, safeguards)
            }
            return SafeguardView(members: members).missingBackupsLine
        }
        #expect(line("none", "none", nil)?.contains("RAFT_BACKUP") == true)
        #expect(line("none", "7 kept, one every 60 s") == nil)
        #expect(line(nil) == nil)
    }

    @Test("The status tells revocations whose lists are gone from lists that differ")
    func remembered() {
        var old = Safeguards()
        old.allRevocations = "2"
        var new = Safeguards()
        #expect(SafeguardView(members: [(1, old), (2, new)]).notes.isEmpty)
        new.allRevocations = "1"
        #expect(SafeguardView(members: [(1, old), (2, new)]).notes.map { $0.hasPrefix("only some") } == [true])
        new.revocations = "1"
        #expect(
            SafeguardView(members: [(1, old), (2, new)]).notes.map { $0.hasPrefix("the revocations differ") } == [true])
    }
}
