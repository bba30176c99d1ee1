internal import RaftPlatform

/// The Unix socket of a program on this machine.
package enum LocalSocket {
    /// Returns whether `file` is connected; otherwise `errno` says why not. A name that begins with @ is abstract.
    package static func connect(_ file: Int32, to path: String) throws(Failure) -> Bool {
        var (address, name) = (sockaddr_un(), Array(path.utf8))
        let room = MemoryLayout.size(ofValue: address.sun_path)
        guard name.count < room else { throw Failure(.usage, "\(path) is too long for the path of a socket") }
        if path.hasPrefix("@") { name[0] = 0 }
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
        let size = socklen_t(MemoryLayout<sockaddr_un>.size - room + name.count)
        return withUnsafePointer(to: &address) { address in
            address.withMemoryRebound(to: sockaddr.self, capacity: 1) { RaftPlatform.connect(file, $0, size) == 0 }
        }
    }
}
