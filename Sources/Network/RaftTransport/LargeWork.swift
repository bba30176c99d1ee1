package import NIOCore

/// Runs the parsing and encoding of large messages on a separate thread, so that other calls and heartbeats do not wait
/// for them. Small messages stay on the caller's thread, where they cost less than a thread switch.
package struct LargeWork: Sendable {
    /// Even the slowest kind of message takes only about a millisecond at this size.
    package static let smallBytes = 32 << 10

    private let eventLoop: (any EventLoop)?

    /// - Parameter eventLoop: nil runs all work on the caller's thread, as a simulation needs it.
    package init(on eventLoop: (any EventLoop)? = nil) { self.eventLoop = eventLoop }

    /// Whether a message of this size belongs on the separate thread.
    package func isLarge(_ byteCount: Int) -> Bool { byteCount > Self.smallBytes && eventLoop != nil }

    /// Runs work on the separate thread, after all earlier work.
    package func run(_ work: @escaping @Sendable () -> Void) {
        if let eventLoop { eventLoop.execute(work) } else { work() }
    }
}
