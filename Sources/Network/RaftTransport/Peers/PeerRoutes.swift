internal import NIOCore
internal import Raft

/// Chooses the part of a member's address to call, and the certificates for it.
package struct PeerRoutes: Sendable {
    /// The certificates of the listener for clients.
    package let main: TLSContext
    /// Those of the listener for members; nil without one.
    package let peers: TLSContext?
    /// Whether members use only their own listeners.
    package let isSeparate: Bool
    /// Nil if revocation lists are not passed on.
    package var revocations: RevocationExchange?
    /// Nil if the process has no audit log. The transport then checks forwarded calls by its listener alone.
    package var callers: CallerCheck?

    package init(_ main: TLSContext, peers: TLSContext? = nil, isSeparate: Bool = false) {
        (self.main, self.peers, self.isSeparate) = (main, peers, isSeparate)
    }

    func endpoint(of text: String) -> String {
        let address = MemberAddress(text)
        return peers == nil ? address.client : address.peer ?? address.client
    }

    /// Prepares an attempt to connect to a member.
    func dial(
        to address: String, purpose: Purpose, on eventLoop: any EventLoop, limits: TransportLimits,
        completion: @escaping @Sendable (Result<RPCConnection, RPCStatus>) -> Void
    ) -> Dial {
        let tls = MemberAddress(address).peer == nil ? nil : peers
        let context = tls ?? main
        let presented = context.current
        let dial = Dial(to: endpoint(of: address), tls: context, purpose: purpose, on: eventLoop, limits: limits) {
            revocations?.fence.dialled(address, with: context, presenting: presented, failure: $0.failure)
            if purpose == .peer { revocations?.dialled(address, $0) }
            guard $0.failure == nil, let fence = context.fence else { return completion($0) }
            // This member may be the only one that has the list that revokes it.
            RevocationExchange.keepOpen($0, on: eventLoop)
            completion(.failure(RPCStatus(.unavailable, "\(context.principal): \(fence)", wasSent: false)))
        }
        // Otherwise the clients' authority could issue a member at one of its earlier addresses.
        if isSeparate, tls == nil { dial.refuse("it names no listener for members; add one after a +") }
        return dial
    }
}
