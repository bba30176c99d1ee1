internal import RaftPlatform

/// Code that is given one input. It must return for every input. A trap, a violated requirement, a leak or a sanitizer
/// report is a finding.
struct Target: Sendable {
    let name: String
    /// Real inputs to start with.
    let seeds: @Sendable () throws -> [[UInt8]]
    let run: @Sendable ([UInt8]) -> Void

    static let all: [Target] = [
        StorageTargets.all, WireTargets.all, ClientTargets.all, TextTargets.all, HandshakeTargets.all, CoreTargets.all,
        EtcdTargets.all, HTTP2Targets.all, HostTargets.all, ProgramTargets.all, FileTargets.all, PartTargets.all,
        CommandTargets.all, StateTargets.all, ActorHTTPTargets.all,
    ].flatMap { $0 }
}

/// One of the formats that a target reads.
struct Reader: Sendable {
    let examples: @Sendable () throws -> [[UInt8]]
    /// Throws if the input is refused.
    let read: @Sendable ([UInt8]) throws -> Void

    init(
        _ examples: @autoclosure @escaping @Sendable () throws -> [[UInt8]],
        read: @escaping @Sendable ([UInt8]) throws -> Void
    ) {
        (self.examples, self.read) = (examples, read)
    }

    init(texts: String..., read: @escaping @Sendable (String) throws -> Void) {
        self.init(texts.map { Array($0.utf8) }) { try read(String(decoding: $0, as: UTF8.self)) }
    }

    /// A format whose accepted inputs must survive encoding and decoding.
    init<Message>(
        _ examples: @autoclosure @escaping @Sendable () throws -> [Message],
        decode: @escaping @Sendable ([UInt8]) throws -> Message,
        encode: @escaping @Sendable (Message) throws -> [UInt8]
    ) {
        self.init(try examples().map(encode)) { try roundTrip("\(Message.self)", $0, decode, encode) }
    }
}

extension Target {
    /// The first byte of an input selects the reader, so the recorded inputs depend on their order.
    init(name: String, readers: [Reader]) {
        self.init(
            name: name,
            seeds: {
                try readers.enumerated().flatMap { number, reader in
                    try reader.examples().map { example in
                        // A refused example would leave most of its reader unreached.
                        do { try reader.read(example) } catch {
                            require(false, "reader \(number) of \(name) refuses its example: \(error)")
                        }
                        return [UInt8(number)] + example
                    }
                }
            },
            run: { input in
                guard let number = input.first, number < readers.count else { return }
                try? readers[Int(number)].read(Array(input.dropFirst()))
            })
    }
}

/// Thrown for a reader that refuses an input by returning nil.
struct Refused: Error {}

func accepted<Value>(_ value: Value?) throws -> Value {
    guard let value else { throw Refused() }
    return value
}

/// Checks that a decoded message can be encoded and decoded again without a change.
///
/// - Throws: only if `bytes` are refused.
@discardableResult
func roundTrip<Message>(
    _ what: String, _ bytes: [UInt8], _ decode: ([UInt8]) throws -> Message, _ encode: (Message) throws -> [UInt8]
) throws -> Message {
    let message = try decode(bytes)
    do {
        let written = try encode(message)
        let second = try decode(written)
        require(try encode(second) == written, "a \(what) changes when it is encoded again: \(message), \(second)")
    } catch { require(false, "a \(what) cannot be encoded and decoded again: \(message): \(error)") }
    return message
}

func again<Message>(
    _ what: String, _ bytes: [UInt8], _ decode: ([UInt8]) throws -> Message, _ encode: (Message) -> [UInt8]
) {
    _ = try? roundTrip(what, bytes, decode, encode)
}

func written(_ encode: (inout [UInt8]) -> Void) -> [UInt8] {
    var bytes: [UInt8] = []
    encode(&bytes)
    return bytes
}

func write(_ bytes: [UInt8], to path: String) {
    guard let file = fopen(path, "w") else { fatalError("cannot write \(path): \(String(cString: strerror(errno)))") }
    fwrite(bytes, 1, bytes.count, file)
    fclose(file)
}
