/// A command as it enters the log. Its maker has decoded the bytes: an entry that cannot be decoded stops every member.
package struct EncodedCommand: Sendable {
    /// Written before ``bytes``.
    package var envelope: [UInt8] = []
    package let bytes: [UInt8]
    package var requiredVersion: UInt32
    package var requiredFeature: CommandFeature?
    package let session: SessionRequest?
    /// Whether the caller can use ``EncodedReply/stored(_:)``.
    package var takesStoredReply = true
    /// The span that it belongs to, if that is not the one of its batch.
    package var trace: TraceContext?

    package init(_ bytes: [UInt8], requiredVersion: UInt32, session: SessionRequest?) {
        (self.bytes, self.requiredVersion, self.session) = (bytes, requiredVersion, session)
    }
}

/// The result of an ``EncodedCommand``.
package enum EncodedReply: Sendable {
    /// The output as a session has stored it, or as the leader has sent it.
    case stored(ArraySlice<UInt8>)
    /// Encodes the output. That runs the program's code, so the caller chooses the thread.
    case unencoded(@Sendable () -> Result<[UInt8], RaftError>)
    case failure(RaftError)
}
