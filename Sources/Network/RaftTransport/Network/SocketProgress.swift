package import NIOCore
internal import NIOPosix
internal import RaftPlatform

extension ChannelHandlerContext {
    /// Whether the kernel has sent data on this connection within the given time; false for a channel without a socket.
    ///
    /// A full socket becomes writable only after hundreds of kilobytes have left. This shows a slow reader's progress
    /// in between. Only Linux reports it.
    package func hasSentData(within time: TimeAmount) -> Bool {
        let milliseconds = try? pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            raft_socket_idle($0)
        }
        return (milliseconds ?? nil).map { $0 >= 0 && .milliseconds($0) <= time } ?? false
    }
}
