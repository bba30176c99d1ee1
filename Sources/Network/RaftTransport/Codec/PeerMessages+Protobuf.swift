public import Raft

// For a program's own `Transport`. The messages have more fields than are public, and the safeguards need them all.

extension PeerRequest {
    /// The whole message, as `raft.peer.v1.PeerRequest` of Protos/raft.proto. Later releases can read it.
    public var protobuf: [UInt8] { PeerCodec.encode(self) }

    /// - Throws: `RaftError.Code.corrupt` if the bytes are no such message.
    public init(protobuf bytes: [UInt8]) throws(RaftError) {
        do { self = try PeerCodec.decodeRequest(bytes) } catch { throw RaftError(.corrupt, error.message) }
    }
}

extension PeerReply {
    /// The whole message, as `raft.peer.v1.PeerReply` of Protos/raft.proto. Later releases can read it.
    public var protobuf: [UInt8] { PeerCodec.encode(self) }

    /// - Throws: `RaftError.Code.corrupt` if the bytes are no such message.
    public init(protobuf bytes: [UInt8]) throws(RaftError) {
        do { self = try PeerCodec.decodeReply(bytes) } catch { throw RaftError(.corrupt, error.message) }
    }
}

extension Hello {
    /// The whole message, as `raft.peer.v1.Hello` of Protos/raft.proto. Later releases can read it.
    public var protobuf: [UInt8] { PeerCodec.encode(self) }

    /// - Throws: `RaftError.Code.corrupt` if the bytes are no such message.
    public init(protobuf bytes: [UInt8]) throws(RaftError) {
        do { self = try PeerCodec.decodeHello(bytes) } catch { throw RaftError(.corrupt, error.message) }
    }
}
