internal import Dispatch
internal import NIOCore
internal import NIOPosix
internal import Raft
internal import RaftPlatform

/// Resolves host names, each on a thread of its own.
///
/// `getaddrinfo` blocks for as long as a name server does not answer, often half a minute, and cannot be interrupted.
/// SwiftNIO calls it for the hosts of an event loop one after the other, even for IP addresses, so one unresponsive
/// name server would delay all other connections.
///
/// Invariant: at most one lookup per endpoint is in progress, however many callers wait for it.
final class NameResolver: Sendable {
    static let shared = NameResolver()

    /// The addresses in the order in which to try them (RFC 6724), or the reason why there are none.
    typealias Answer = Result<[SocketAddress], LookupFailure>

    struct LookupFailure: Error, Hashable {
        let reason: String
    }

    /// A caller's registration for the result of a lookup.
    struct Inquiry: Hashable, Sendable {
        fileprivate let endpoint: Endpoint
        fileprivate let number: Int
    }

    private struct State {
        var lastNumber = 0
        /// The waiting callers by endpoint. An entry exists while its lookup is in progress.
        var waiting: [Endpoint: [Int: @Sendable (Answer) -> Void]] = [:]
    }
    private let state = Locked(State())
    private let resolve: @Sendable (Endpoint) -> Answer

    /// - Parameter resolve: may block.
    init(resolve: @escaping @Sendable (Endpoint) -> Answer = NameResolver.askSystem) { self.resolve = resolve }

    /// Looks up a host name. `completion` is called once, on another thread, unless ``cancel(_:)`` comes first.
    func look(up endpoint: Endpoint, completion: @escaping @Sendable (Answer) -> Void) -> Inquiry {
        let (inquiry, isFirst) = state.withLock { state in
            state.lastNumber += 1
            let isFirst = state.waiting[endpoint] == nil
            state.waiting[endpoint, default: [:]][state.lastNumber] = completion
            return (Inquiry(endpoint: endpoint, number: state.lastNumber), isFirst)
        }
        if isFirst {
            DispatchQueue(label: "raft-host-name").async { [self] in
                let answer = resolve(endpoint)
                let waiting = state.withLock { $0.waiting.removeValue(forKey: endpoint) } ?? [:]
                for (_, completion) in waiting.sorted(by: { $0.key < $1.key }) { completion(answer) }
            }
        }
        return inquiry
    }

    /// Stops waiting for a result. The lookup itself cannot be interrupted.
    func cancel(_ inquiry: Inquiry) {
        state.withLock { $0.waiting[inquiry.endpoint]?[inquiry.number] = nil }
    }

    private static func askSystem(_ endpoint: Endpoint) -> Answer {
        var hints = addrinfo()
        hints.ai_socktype = RAFT_SOCK_STREAM
        hints.ai_protocol = Int32(IPPROTO_TCP)
        var first: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(endpoint.host, String(endpoint.port), &hints, &first)
        guard code == 0 else {
            return .failure(LookupFailure(reason: String(cString: gai_strerror(code)).lowercased()))
        }
        defer { freeaddrinfo(first) }
        var addresses: [SocketAddress] = []
        var next = first
        while let information = next?.pointee {
            next = information.ai_next
            guard let address = UnsafeRawPointer(information.ai_addr) else { continue }
            switch information.ai_family {
            case AF_INET:
                addresses.append(SocketAddress(address.load(as: sockaddr_in.self), host: endpoint.host))
            case AF_INET6:
                addresses.append(SocketAddress(address.load(as: sockaddr_in6.self), host: endpoint.host))
            default: break
            }
        }
        return addresses.isEmpty ? .failure(LookupFailure(reason: "it has no IP address")) : .success(addresses)
    }
}

extension Endpoint {
    /// The socket address if the host is an IP address, which needs no lookup; nil for a host name.
    var address: SocketAddress? { try? SocketAddress(ipAddress: host, port: port) }
}

extension ClientBootstrap {
    /// Connects to the first address that accepts (Happy Eyeballs, RFC 8305).
    ///
    /// - Parameters:
    ///   - addresses: not empty.
    ///   - endpoint: the endpoint that the addresses belong to.
    ///   - eventLoop: the only event loop of this bootstrap.
    func connect(
        toAnyOf addresses: [SocketAddress], of endpoint: Endpoint, on eventLoop: any EventLoop
    ) -> EventLoopFuture<any Channel> {
        guard addresses.count > 1 else { return connect(to: addresses[0]) }
        return resolver(KnownAddresses(eventLoop: eventLoop, addresses: addresses))
            .connect(host: endpoint.host, port: endpoint.port)
    }
}

/// Provides SwiftNIO with addresses that are already resolved.
private struct KnownAddresses: Resolver, Sendable {
    let eventLoop: any EventLoop
    let addresses: [SocketAddress]

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { find(.inet) }
    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { find(.inet6) }
    func cancelQueries() {}

    private func find(_ family: NIOBSDSocket.ProtocolFamily) -> EventLoopFuture<[SocketAddress]> {
        eventLoop.makeSucceededFuture(addresses.filter { $0.protocol == family })
    }
}
