/// The parts of a member's address: `host:port`, or `host:port+host:port` with a separate listener for members.
///
/// One text holds both, so they travel together through configurations, snapshots, restores and recoveries.
package struct MemberAddress: Hashable, Sendable {
    /// Where clients and administrators reach the member.
    package let client: String
    /// Where other members reach it; nil if that is the same.
    package let peer: String?

    package init(_ text: String) {
        // Earlier releases took a port with a sign, and other transports have addresses without ports.
        guard let plus = text.firstIndex(of: "+"), text[..<plus].dropLast().contains(":"), text[..<plus].last != ":"
        else {
            (client, peer) = (text, nil)
            return
        }
        (client, peer) = (String(text[..<plus]), String(text[plus...].dropFirst()))
    }

    /// The host name or IP address, which is equal for the processes of one machine. Nil if the address has no such part.
    package var machine: String? {
        // Clients may reach several machines through one proxy.
        let address = peer ?? client
        return address.lastIndex(of: ":").map { address[..<$0].lowercased() }
    }

    /// The reason why this cannot be a member's address; nil if it can.
    package func fault(anyPort: Bool = false) -> String? {
        let faults = [client, peer].compactMap { $0.flatMap { MemberText.fault(ofAddress: $0, anyPort: anyPort) } }
        if let fault = faults.first { return fault }
        guard client == peer, !anyPort else { return nil }
        return "\"\(client)\" is given for clients and for members; give each listener its own address"
    }
}

extension LeaderHint {
    /// Where clients reach the leader: ``address`` without the part for a separate listener for members.
    public var clientAddress: String? { address.map { MemberAddress($0).client } }
}

extension ConfigurationRequest {
    /// The refusal of an address at which this leader could not call.
    package func refusalOfAddress(_ settings: Configuration) -> RaftError? {
        // Hosts call each other at the addresses of the hosts.
        guard settings.environment.needsPorts, settings.environment.share == nil else { return nil }
        let address: MemberAddress
        switch membership {
        case .add(_, let text, _)?, .changeAddress(_, let text)?: address = MemberAddress(text)
        default: return nil
        }
        if address.peer == nil, settings.environment.needsPeerAddresses {
            return RaftError(
                .invalidConfiguration,
                "change refused: members call each other at separate listeners; write \(address.client)+HOST:PORT, with that of the member after the +"
            )
        }
        return nil
    }
}
