import Raft
import RaftTransport
import Testing

@testable import RaftProtocol

@Suite("The messages of administrators, and refusals")
struct AdminMessagesTests {
    static let status = MemberStatus(
        id: 2, cluster: "dev", role: "leader", term: 9, leader: LeaderHint(id: 2, address: "b:1"),
        last: LogID(term: 9, index: 40), commit: 39, applied: 38, snapshot: 0,
        members: [
            .init(id: 1, address: "a:1", isVoter: true, incarnation: Incarnation(rawValue: .max)),
            .init(id: 2, address: "b:1", isVoter: true, preference: .preferred),
            .init(id: 3, address: "c:1", isVoter: true, preference: .never),
            .init(id: 4, address: "d:1", isVoter: false, isPromotedWhenReady: true),
        ],
        configuration: LogID(term: 8, index: 31), isJoint: true, isRemoved: true,
        peers: [
            .init(
                id: 1, matchIndex: 39, isReachable: true, heardBefore: .milliseconds(70), steadyFor: .milliseconds(4500)
            ),
            .init(id: 4, matchIndex: 0, isReachable: false),
        ],
        failureTolerance: -1, transfer: .init(target: 1, isTold: true, lag: 1), stopReason: nil)

    static let certificates = MemberStatus.Certificates(
        identity: "raft://dev/peer/2", notAfter: 2_000_000_000, daysLeft: -3, authorityNotAfter: 2_100_000_000,
        listNextUpdate: 1_900_000_000, revokedCount: 4, reloadCount: 5, failureCount: 6, droppedCount: 7,
        problem: "its certificate expired")

    @Test("Certificate reload messages survive encoding and decoding, and an empty answer is refused")
    func reloads() throws {
        #expect(
            try ReloadCertificatesRequest(decoding: ReloadCertificatesRequest().encoded())
                == ReloadCertificatesRequest())
        #expect(throws: RPCStatus.self) { try ReloadCertificatesRequest(decoding: [0xFF]) }
        var bare = Self.certificates
        bare.listNextUpdate = nil
        bare.problem = nil
        for certificates in [Self.certificates, bare] {
            let response = ReloadCertificatesResponse(certificates: certificates, droppedCount: 9)
            #expect(try ReloadCertificatesResponse(decoding: response.encoded()) == response)
        }
        #expect(throws: RPCStatus.self) { try ReloadCertificatesResponse(decoding: []) }
    }

    @Test("A status survives encoding and decoding")
    func statusRoundTrip() throws {
        #expect(try MemberStatus(decoding: Self.status.encoded()) == Self.status)
        var alone = Self.status
        alone.noLeaderReason = "too few voters can be reached from here: node 2 at b:1 (refused)"
        alone.peers = [.init(id: 2, matchIndex: 0, isReachable: false)]
        alone.peers[0].failure = "refused"
        alone.peers[0].incompatibility = "can read cluster version 1"
        alone.supportedVersion = .places
        alone.copies = CopyStatus(holders: [1, NodeID(.max)], usualCount: 3, absent: [3], catchingUp: [4])
        alone.leaseWindow = .milliseconds(900)
        #expect(try MemberStatus(decoding: alone.encoded()) == alone)
        var stopped = Self.status
        stopped.role = "stopped"
        stopped.leader = nil
        stopped.members = []
        stopped.peers = []
        stopped.failureTolerance = nil
        stopped.transfer = nil
        stopped.stopReason = "write failed: no space left on device"
        stopped.logShortage = "no space left on device"
        stopped.certificates = Self.certificates
        #expect(try MemberStatus(decoding: stopped.encoded()) == stopped)
        var busy = Self.status
        var activity = MemberStatus.Activity(uptime: .milliseconds(12_345))
        (activity.writeCount, activity.readCount, activity.failureCount) = (7, .max, 1)
        activity.writes.record(.milliseconds(3))
        activity.syncs.record(.seconds(100))
        (activity.connectionCount, activity.logBytes) = (5, 1 << 30)
        (activity.diskBytes, activity.freeDiskBytes) = (1 << 40, 1 << 39)
        (activity.space.stateBytes, activity.space.historyBytes, activity.space.leftoverBytes) = (1, 2, 3)
        (activity.space.quotaBytes, activity.space.quotaMember) = (4, 5)
        (activity.space.ownQuotaBytes, activity.space.neededQuotaBytes) = (6, 7)
        activity.encodedPermissions = Array(repeating: 1, count: 500_000)
        busy.activity = activity
        for newest in [nil, .init(index: 9, age: .seconds(60))] as [MemberStatus.Backups.Newest?] {
            busy.backups = .init(
                interval: .seconds(3600), count: 3, newest: newest, isWriting: newest == nil,
                problem: newest == nil ? "there is no folder" : nil)
            #expect(try MemberStatus(decoding: busy.encoded()) == busy)
        }
    }

    @Test("What a member reports about its backups, and its turn, survive encoding and decoding")
    func backupTurns() throws {
        for age in [nil, .zero, .seconds(90)] as [Duration?] {
            let request = RequestBackupTurnRequest(
                interval: .seconds(60), newestAge: age, isWriting: age == nil, isReady: age != nil)
            #expect(try RequestBackupTurnRequest(decoding: request.encoded()) == request)
        }
        for through in [nil, 41] as [LogIndex?] {
            let response = RequestBackupTurnResponse(through: through)
            #expect(try RequestBackupTurnResponse(decoding: response.encoded()) == response)
        }
        #expect(throws: RPCStatus.self) { try RequestBackupTurnRequest(decoding: [0xFF]) }
    }

    @Test("A request for a leadership transfer survives encoding and decoding, with and without a target")
    func transfers() throws {
        for target in [nil, 3] as [NodeID?] {
            let request = TransferLeadershipRequest(target: target)
            #expect(try TransferLeadershipRequest(decoding: request.encoded()) == request)
        }
        #expect(throws: RPCStatus.self) { try TransferLeadershipRequest(decoding: [0xFF]) }
        let response = TransferLeadershipResponse()
        #expect(try TransferLeadershipResponse(decoding: response.encoded()) == response)
    }

    @Test("A refusal keeps its code, its outcome and the leader")
    func errorDetail() throws {
        let hint = LeaderHint(id: 3, address: "c.example:7001")
        let status = RPCStatus(RaftError(.notLeader, "ask node 3", leader: hint))
        #expect(status.code == .failedPrecondition)
        #expect(status.message == "ask node 3")
        #expect(status.detail == ErrorDetail(code: "notLeader", outcome: .nothingHappened, leader: hint))
        let unknown = RPCStatus(RaftError(.stopped, "x", outcome: .unknown, leader: nil))
        #expect(unknown.detail == ErrorDetail(code: "stopped", outcome: .unknown, leader: nil))
    }

    @Test("A refusal can carry the longest address that a configuration allows")
    func longAddress() {
        let hint = LeaderHint(id: 3, address: String(repeating: "x", count: 1024))
        #expect(RPCStatus(RaftError(.notLeader, "x", leader: hint)).detail?.leader == hint)
    }

    @Test("Every method belongs to clients or administrators and has its own number")
    func methods() {
        let client = [
            ClientMethods.put, ClientMethods.delete, ClientMethods.compareAndSwap, ClientMethods.get,
            ClientMethods.range, ClientMethods.txn, ClientMethods.compact, ClientMethods.grantLease,
            ClientMethods.keepLease, ClientMethods.revokeLease,
        ]
        #expect(client.allSatisfy { $0.roles.contains(.client) && $0.purpose == .client })
        #expect(Set(client.map(\.id)).count == client.count)
        let admin = [ClientMethods.status, ClientMethods.changeMembership]
        #expect(admin.allSatisfy { $0.roles == [.admin] && $0.purpose == .admin })
        #expect(Set(admin.map(\.id)).count == admin.count)
    }

    @Test("Every membership change survives encoding and decoding, and hostile bytes are refused")
    func changes() throws {
        let all: [MembershipRequest] = [
            .add(4, address: "d:1"), .add(4, address: String(repeating: "x", count: 100_000)), .promote(4), .demote(1),
            .prefer(4, .preferred), .prefer(4, .never), .prefer(4, .ordinary), .promoteWhenReady(4, true),
            .promoteWhenReady(4, false), .add(4, address: "d:1", promotedWhenReady: true),
            .add(4, address: "d:1", promotedWhenReady: false),
            .remove(9), .replaceVoters([4, 5, 6], keepingOthers: true), .replaceVoters([], keepingOthers: false),
            .changeAddress(2, to: "b:9"), .redirect(to: [1, 2]), .redirect(to: []),
        ]
        for request in all where !"\(request)".contains("xxxxx") {
            for seen in [nil, LogID(term: 3, index: 41)] {
                let change = ChangeMembershipRequest(.membership(request), ifUnchangedSince: seen)
                #expect(try ChangeMembershipRequest(decoding: change.encoded()) == change)
            }
        }
        let waiting = ChangeMembershipRequest(.membership(all[0]), waiting: true)
        #expect(try ChangeMembershipRequest(decoding: waiting.encoded()) == waiting)
        // The decoder refuses what no configuration can contain, and the encoder does not trap on it.
        #expect(throws: RPCStatus.self) {
            try ChangeMembershipRequest(decoding: ChangeMembershipRequest(.membership(all[1])).encoded())
        }
        #expect(throws: RPCStatus.self) { try ChangeMembershipRequest(decoding: []) }
        for request in all {
            let good = ChangeMembershipRequest(.membership(request)).encoded()
            for count in 0..<min(good.count, 64) { _ = try? ChangeMembershipRequest(decoding: Array(good[..<count])) }
        }
    }
}
