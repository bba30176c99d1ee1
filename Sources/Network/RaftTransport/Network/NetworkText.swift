internal import NIOCore
internal import RaftPlatform

/// Describes an error of a connection. For an I/O error this is the system's message, because NIO's own description
/// names its internal call.
package func describe(_ error: any Error) -> String {
    guard let error = error as? IOError else { return "\(error)" }
    return String(cString: strerror(error.errnoCode)).lowercased()
}

extension SocketAddress {
    /// The address and port as an operator writes them, such as `10.0.0.7:7001` or `[::1]:7001`.
    var text: String {
        guard let ipAddress, let port else { return "\(self)" }
        return Endpoint(host: ipAddress, port: port).description
    }
}
