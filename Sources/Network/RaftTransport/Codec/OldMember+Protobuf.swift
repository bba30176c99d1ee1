internal import CProtobufC
internal import CRaftProtos
internal import Raft

/// `raft.peer.v1.MemberReport`.
extension OldMember {
    var encoded: [UInt8] {
        var message = Raft__Peer__V1__MemberReport()
        raft__peer__v1__member_report__init(&message)
        message.voter = voter?.rawValue ?? 0
        message.generation = generation ?? 0
        message.has_generation = generation == nil ? 0 : 1
        message.last_term = last?.term.rawValue ?? 0
        message.last_index = last?.index.rawValue ?? 0
        message.is_rejoining = last == nil ? 1 : 0
        message.has_leader = hasLeader ? 1 : 0
        message.defect = defect?.rawValue ?? 0
        return ProtobufCodec.encode(message)
    }

    /// - Parameter node: the one that the sender's certificate names.
    init(_ node: NodeID, decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__peer__v1__member_report__unpack) {
            let message = $0.pointee
            let last = PeerCodec.logID(message.last_term, message.last_index)
            var member = OldMember(node, end: message.is_rejoining != 0 ? OldMember.rejoining : .at(last))
            member.voter = message.voter == 0 ? nil : Incarnation(rawValue: message.voter)
            member.generation = message.has_generation != 0 ? message.generation : nil
            member.hasLeader = message.has_leader != 0
            member.defect = message.defect == 0 ? nil : Defect(rawValue: message.defect) ?? .damaged
            return member
        }
    }
}
