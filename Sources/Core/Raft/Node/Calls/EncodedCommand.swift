/// A command as it enters the log. Its maker has decoded the bytes: an entry that cannot be decoded stops every member.
package struct EncodedCommand: Sendable {
    /// Written before ``bytes``.
    package var envelope: [UInt8] = []
    package var bytes: ArraySlice<UInt8>
    package var requiredVersion: UInt32
    package var session: SessionRequest?
    /// Needs a session.
    package var key: KeyHeader?
    /// Whether the caller can use ``EncodedReply/stored(_:)``.
    package var takesStoredReply = true
    /// The command's span, if it differs from that of its batch.
    package var trace: TraceContext?
    /// Nil unless the caller wants the id of the entry.
    package var entry: AppliedEntry?

    package init(_ bytes: [UInt8], requiredVersion: UInt32, session: SessionRequest?) {
        self.init(slice: bytes[...], requiredVersion: requiredVersion, session: session)
    }

    package init(slice bytes: ArraySlice<UInt8>, requiredVersion: UInt32, session: SessionRequest?) {
        self.bytes = bytes
        self.requiredVersion = requiredVersion
        self.session = session
    }

    var kind: EntryKind { session == nil ? .command : .sessionCommand }
    var payloadBytes: Int {
        let headerSize = (key == nil ? 0 : KeyHeader.size) + (session == nil ? 0 : SessionRequest.headerSize)
        return headerSize + envelope.count + bytes.count
    }

    func appendPayload(to payload: inout [UInt8]) {
        key?.encode(into: &payload)
        session?.encode(into: &payload)
        payload += envelope
        payload += bytes
    }
}

/// The result of an ``EncodedCommand``.
package enum EncodedReply: Sendable {
    /// The output as a session has stored it, or as the leader has sent it.
    case stored(ArraySlice<UInt8>)
    case unencoded(UnencodedOutput)
    /// Indirect, because an error is several times as large as the other cases.
    indirect case failure(RaftError)

    /// Encodes the output if necessary, which runs the program's code.
    package var bytes: Result<ArraySlice<UInt8>, RaftError> {
        switch self {
        case .stored(let bytes): .success(bytes)
        case .unencoded(let encode): encode().map { $0[...] }
        case .failure(let error): .failure(error)
        }
    }
}
