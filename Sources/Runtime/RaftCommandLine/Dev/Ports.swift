internal import Raft
internal import RaftPlatform

/// Finds free TCP ports of 127.0.0.1.
package enum Ports {
    /// Below the ephemeral ports of Linux (32768 and up) and the IANA (49152 and up): an outgoing connection could take
    /// such a port after it is chosen here and before the node listens on it.
    package static let usualRange: Range<UInt16> = 15_000..<32_000
    private static let given = Locked<Set<UInt16>>([])

    /// Returns `count` different free ports. No port is returned twice by the same process.
    package static func free(_ count: Int, in range: Range<UInt16> = usualRange) throws(Failure) -> [UInt16] {
        var ports: [UInt16] = []
        for _ in 0..<10_000 where ports.count < count {
            let port = UInt16.random(in: range)
            // The probe listens for a moment, so it must not touch a port that a node is about to take.
            if given.withLock({ $0.insert(port).inserted }), isFree(port) { ports.append(port) }
        }
        guard ports.count == count else {
            throw Failure(
                .refused,
                "found only \(ports.count) of \(count) free ports of 127.0.0.1 between \(range.lowerBound) and \(range.upperBound - 1)"
            )
        }
        return ports
    }

    package static func isFree(_ port: UInt16) -> Bool {
        let file = raft_socket(AF_INET)
        guard file >= 0 else { return false }
        defer {
            // A child that another thread is just starting has a copy of the socket, which would go on listening.
            shutdown(file, CInt(SHUT_RDWR))
            close(file)
        }
        var one: Int32 = 1
        setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &one, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        address.sin_port = port.bigEndian
        return withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                // `listen` is needed too: with SO_REUSEADDR, a port that is in use is refused only here.
                bind(file, address, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0 && listen(file, 1) == 0
            }
        }
    }
}
