/// A number of messages, and their total size.
struct MessageLoad: Equatable {
    var count = 0
    var bytes = 0

    mutating func add(_ message: [UInt8]) {
        count += 1
        bytes += message.count
    }

    mutating func remove(_ message: [UInt8]) {
        count -= 1
        bytes -= message.count
    }

    func reaches(_ limit: SizeLimit) -> Bool { count >= limit.count || bytes >= limit.bytes }
}
