/// A request of etcd's protocol, written field by field.
struct EtcdRequest {
    private(set) var bytes: [UInt8] = []

    /// The message with its length, as gRPC sends it.
    var framed: [UInt8] { [0] + [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: bytes.count >> $0) } + bytes }

    func with(_ field: Int, _ number: Int) -> Self {
        Self(bytes: bytes + Self.varint(field << 3) + Self.varint(number))
    }
    func with(_ field: Int, _ text: String) -> Self { with(field, Array(text.utf8)) }
    func with(_ field: Int, _ inner: Self) -> Self { with(field, inner.bytes) }

    func with(_ field: Int, _ value: [UInt8]) -> Self {
        Self(bytes: bytes + Self.varint(field << 3 | 2) + Self.varint(value.count) + value)
    }

    private static func varint(_ number: Int) -> [UInt8] {
        number < 0x80 ? [UInt8(number)] : [UInt8(number & 0x7F) | 0x80] + varint(number >> 7)
    }

    /// The first fields of a read, a deletion or a watch of all keys in a folder.
    static func folder(_ name: String) -> Self { Self().with(1, name + "/").with(2, name + "0") }

    static func put(_ key: String, _ value: [UInt8], lease: Int = 0) -> Self {
        Self().with(1, key).with(2, value).with(3, lease)
    }

    static func transaction(putting puts: some Sequence<Self>) -> Self {
        Self(bytes: puts.flatMap { Self().with(2, Self().with(2, $0)).bytes })
    }

    static func grant(lease: Int) -> Self { Self().with(1, 3600).with(2, lease) }

    /// - Parameter revision: The first one; 0 for new changes.
    static func watch(_ name: String, from revision: Int = 0) -> Self { Self().with(1, folder(name).with(3, revision)) }
}
