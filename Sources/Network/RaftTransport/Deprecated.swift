// As Deprecated.swift of Raft.

/// Encodes and decodes protobuf-c messages.
@available(*, deprecated, message: "use protobuf-c itself, or SwiftProtobuf")
public typealias Protobuf = ProtobufCodec

/// The memory of one protobuf-c message.
@available(*, deprecated, message: "use protobuf-c itself, or SwiftProtobuf")
public typealias ProtobufArena = MessageArena
