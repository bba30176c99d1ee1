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
        let dial = Dial(to: endpoint(of: address), tls: tls ?? main, purpose: purpose, on: eventLoop, limits: limits) {
            if purpose == .peer { revocations?.dialled(address, $0) }
            completion($0)
        }
        // Otherwise the clients' authority could issue a member at one of its earlier addresses.
        if isSeparate, tls == nil { dial.refuse("it names no listener for members; add one after a +") }
        return dial
    }
}
