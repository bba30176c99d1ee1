internal import CBareFloors

/// A baseline: the times in which libprotobuf-c packs and unpacks a message, and memcpy copies it.
///
/// The message has some integers and one field of bytes.
public struct BareMessage: Sendable {
    public var packedBytes: Int
    public var packNanoseconds: Double
    public var unpackNanoseconds: Double
    public var copyNanoseconds: Double

    /// - Parameters:
    ///   - numbers: The integers, at most eight.
    ///   - bodyBytes: The size of the field of bytes.
    ///   - rounds: The number of repetitions. The results are means.
    public static func measure(_ numbers: [UInt64], bodyBytes: Int, rounds: Int) throws -> BareMessage {
        precondition(numbers.count <= Int(BARE_MESSAGE_NUMBERS))
        var times = bare_message_times()
        guard bare_message_measure(numbers, numbers.count, bodyBytes, rounds, &times) == 0 else {
            throw BenchmarkError("libprotobuf-c could not unpack what it had packed, or memory ran out")
        }
        return BareMessage(
            packedBytes: times.packed_bytes, packNanoseconds: times.pack_nanoseconds,
            unpackNanoseconds: times.unpack_nanoseconds, copyNanoseconds: times.copy_nanoseconds)
    }
}
