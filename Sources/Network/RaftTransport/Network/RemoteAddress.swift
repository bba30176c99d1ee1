internal import NIOCore

/// The remote address of a connection, as used for limits: an IPv4 address, or the first 64 bits of an IPv6 address.
struct RemoteAddress: Hashable, Sendable {
    private let bytes: [UInt8]

    /// Returns nil unless the address is an IPv4 or IPv6 address.
    init?(_ address: SocketAddress?) {
        let found = address?.withSockAddr { pointer, count -> [UInt8]? in
            let raw = UnsafeRawBufferPointer(start: pointer, count: count)
            // IPv4: 4 bytes after family and port. IPv6: 16 bytes after family, port and flow label.
            switch address?.protocol {
            case .inet where count >= 8: return Array(raw[4..<8])
            case .inet6 where count >= 24:
                let all = Array(raw[8..<24])
                // An IPv4-mapped address, as a dual-stack socket reports IPv4 clients.
                let mapped = [UInt8](repeating: 0, count: 10) + [255, 255]
                return all.starts(with: mapped) ? Array(all[12...]) : Array(all[..<8])
            default: return nil
            }
        }
        guard let bytes = found ?? nil else { return nil }
        self.bytes = bytes
    }
}
