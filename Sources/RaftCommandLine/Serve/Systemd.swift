internal import RaftPlatform

/// Talks to the service manager.
package enum Systemd {
    /// Reports that the node has started (sd_notify). Only then does the unit remove the settings of the first start.
    package static func reportStart(to path: String? = Console.environment("NOTIFY_SOCKET")) throws(Failure) {
        guard let path, !path.isEmpty else { return }
        var address = try LocalSocket.address(path)
        if path.hasPrefix("@") { address.sun_path.0 = 0 }
        let file = socket(AF_UNIX, RAFT_SOCK_DGRAM, 0)
        guard file >= 0 else { throw .system("open a socket for", path) }
        defer { close(file) }
        let pathOffset = MemoryLayout<sockaddr_un>.size - MemoryLayout.size(ofValue: address.sun_path)
        let (message, size) = (Array("READY=1".utf8), pathOffset + path.utf8.count)
        let count = withUnsafePointer(to: &address) { address in
            address.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                sendto(file, message, message.count, 0, $0, socklen_t(size))
            }
        }
        guard count >= 0 else { throw .system("report the start to systemd at", path) }
    }
}
