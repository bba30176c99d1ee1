package import Logging
internal import RaftPlatform

/// Talks to the service manager.
package enum Systemd {
    /// Like ``reportStart(to:)``. The node runs without systemd too, so a failure is only a warning.
    package static func reportStart(logger: Logger) {
        do { try reportStart() } catch { logger.warning("\(error.message)") }
    }

    /// Reports that the node has started (sd_notify). Only then does the unit remove the settings of the first start.
    package static func reportStart(to path: String? = Console.environment("NOTIFY_SOCKET")) throws(Failure) {
        guard let path, !path.isEmpty else { return }
        let file = socket(AF_UNIX, RAFT_SOCK_DGRAM, 0)
        guard file >= 0 else { throw .system("open a socket for", path) }
        defer { close(file) }
        let message = Array("READY=1".utf8)
        let count = try LocalSocket.connect(file, to: path) ? send(file, message, message.count, 0) : -1
        guard count >= 0 else { throw .system("report the start to systemd at", path) }
    }
}
