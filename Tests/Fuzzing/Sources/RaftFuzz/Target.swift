internal import RaftPlatform

/// Code that is given one input. It must return for every input. A trap, a violated requirement, a leak or a sanitizer
/// report is a finding.
struct Target: Sendable {
    let name: String
    /// Real inputs to start with.
    let seeds: @Sendable () throws -> [[UInt8]]
    let run: @Sendable ([UInt8]) -> Void

    static let all: [Target] =
        StorageTargets.all + WireTargets.all + ClientTargets.all + TextTargets.all + HandshakeTargets.all
        + CoreTargets.all + EtcdTargets.all + HTTP2Targets.all
}

/// Checks that a decoded message can be encoded and decoded again without a change.
func again<Message>(
    _ what: String, _ bytes: [UInt8], _ decode: ([UInt8]) throws -> Message, _ encode: (Message) -> [UInt8]
) {
    guard let message = try? decode(bytes) else { return }
    let written = encode(message)
    guard let second = try? decode(written) else {
        return require(false, "a \(what) cannot be decoded again: \(message)")
    }
    require(encode(second) == written, "a \(what) changes when it is encoded again: \(message), \(second)")
}

func write(_ bytes: [UInt8], to path: String) {
    guard let file = fopen(path, "w") else { fatalError("cannot write \(path): \(String(cString: strerror(errno)))") }
    fwrite(bytes, 1, bytes.count, file)
    fclose(file)
}
