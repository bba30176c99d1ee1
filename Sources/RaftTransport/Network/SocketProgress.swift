package import NIOCore
internal import NIOPosix
internal import RaftPlatform

extension ChannelHandlerContext {
    /// Whether the kernel has sent data on this connection within the given time; false for a channel without a socket.
    ///
    /// A full socket becomes writable only after hundreds of kilobytes have left. This shows a slow reader's progress
    /// in between.
    package func hasSentData(within time: TimeAmount) -> Bool {
        let milliseconds = try? pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            descriptor -> UInt32 in
            var information = tcp_info()
            var size = socklen_t(MemoryLayout<tcp_info>.size)
            let code = getsockopt(descriptor, CInt(IPPROTO_TCP), TCP_INFO, &information, &size)
            return code == 0 ? information.tcpi_last_data_sent : .max
        }
        return (milliseconds ?? nil).map { .milliseconds(Int64($0)) <= time } ?? false
    }
}
