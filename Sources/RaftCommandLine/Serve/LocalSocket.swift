package import RaftPlatform

/// The Unix socket of a program on this machine.
package enum LocalSocket {
    package static func address(_ path: String) throws(Failure) -> sockaddr_un {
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
}
