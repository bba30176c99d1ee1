import Raft
import RaftTransport
import Testing

@testable import RaftProtocol

@Suite("Membership messages of administrators")
struct MembershipMessagesTests {
    @Test(
        "The lease window survives encoding and decoding, limited to the possible range",
        arguments: [
            (nil, nil), (.milliseconds(200), .milliseconds(200)), (.zero, .nanoseconds(1)),
            (.seconds(-1), .nanoseconds(1)), (.seconds(Int64.max), .nanoseconds(Int64.max)),
        ] as [(Duration?, Duration?)])
    func window(sent: Duration?, read: Duration?) throws {
        let bytes = ChangeMembershipRequest(.membership(.allowLeases(sent))).encoded()
        #expect(
            try ChangeMembershipRequest(decoding: bytes) == ChangeMembershipRequest(.membership(.allowLeases(read))))
    }

    @Test("A leader preference of a later version is refused and not misread")
    func preference() throws {
        var bytes = ChangeMembershipRequest(.membership(.prefer(4, .never))).encoded()
        let other = ChangeMembershipRequest(.membership(.prefer(4, .preferred))).encoded()
        let place = try #require(zip(bytes, other).enumerated().first { $1.0 != $1.1 }?.offset)
        bytes[place] = 99
        let status = #expect(throws: RPCStatus.self) { try ChangeMembershipRequest(decoding: bytes) }
        #expect(status?.code == .invalidArgument)
        #expect(status?.message == "this node does not support preference 99; update it")
    }

    @Test("The version of the cluster and that of the program are different requests")
    func versions() throws {
        for request in [ConfigurationRequest.version(.newest), .programVersion(8)] {
            let message = ChangeMembershipRequest(request)
            #expect(try ChangeMembershipRequest(decoding: message.encoded()) == message)
        }
    }

    @Test("A request to push a snapshot names one member or all")
    func push() throws {
        for peer in [nil, 3] as [NodeID?] {
            let request = PushSnapshotRequest(peer: peer)
            #expect(try PushSnapshotRequest(decoding: request.encoded()) == request)
        }
    }
}
