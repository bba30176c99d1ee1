internal import RaftPlatform

/// Reads what a program on this machine sends at its Unix socket.
package enum LocalSocket {
    static func address(_ path: String) throws(Failure) -> sockaddr_un {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let name = Array(path.utf8)
        let fits = withUnsafeMutableBytes(of: &address.sun_path) { room in
            guard name.count < room.count else { return false }
            room.copyBytes(from: name)
            return true
        }
        guard fits else { throw Failure(.usage, "\(path) is too long for the path of a socket") }
        return address
    }

    /// Returns the first line.
    ///
    /// - Throws: a ``Failure`` with code ``Failure/Code/unavailable`` if nothing answers in time.
    package static func read(_ path: String, within time: Duration) throws(Failure) -> String {
        var address = try address(path)
        let file = socket(AF_UNIX, RAFT_SOCK_STREAM, 0)
        guard file >= 0 else { throw .system("open a socket for", path) }
        defer { close(file) }
        let milliseconds = max(Int(time / .milliseconds(1)), 1)
        var limit = timeval(tv_sec: milliseconds / 1000, tv_usec: suseconds_t(milliseconds % 1000 * 1000))
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(file, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
        let connected = withUnsafePointer(to: &address) { address in
            address.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(file, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        guard connected == 0 else {
            throw Failure(.unavailable, "no node answers at \(path): \(Failure.reason(errno))")
        }
        var line: [UInt8] = []
        var byte: UInt8 = 0
        while RaftPlatform.read(file, &byte, 1) == 1 {
            if byte == UInt8(ascii: "\n") { return String(decoding: line, as: UTF8.self) }
            line.append(byte)
        }
        throw Failure(.unavailable, "the node did not answer at \(path) within \(time.formatted)")
    }
}
