internal import NIOCore

/// Counts the requests that arrive in parts on one connection, and decides when the next one may begin.
///
/// Our protocol has no credit for single calls, so a connection waits by not reading its socket.
struct RequestAdmission {
    private let memory: MemoryShare
    /// The counted bytes of requests that have not arrived completely, and of those that wait for their answer.
    private var arriving: [UInt32: Int] = [:]
    private var complete: [UInt32: Int] = [:]

    init(_ memory: MemoryShare) { self.memory = memory }

    var isEmpty: Bool { arriving.isEmpty && complete.isEmpty }
    var isArriving: Bool { !arriving.isEmpty }

    /// The size of the request if this frame is the first of several; nil for all other frames.
    static func announcedBytes(of frame: Frame) -> Int? {
        let payload = frame.payload
        guard frame.header.type == .request, frame.header.flags.isEmpty,
            let count = payload.getInteger(at: payload.readerIndex + 8, endianness: .little, as: UInt32.self),
            Int(count) > payload.readableBytes - 12
        else { return nil }
        return min(Int(count), TransportLimits.hardMessageBytes)
    }

    /// Whether the connection must read on even without room: all that it holds is released only by reading more.
    var mustContinue: Bool { !arriving.isEmpty && complete.isEmpty }

    var mayBegin: Bool { mustContinue || memory.hasRoom }

    mutating func begin(_ stream: UInt32, byteCount: Int) {
        let cost = ConnectionMemory.cost(ofRequest: byteCount)
        arriving[stream, default: 0] += cost
        memory.change(by: cost)
    }

    mutating func noteComplete(_ stream: UInt32) {
        if let cost = arriving.removeValue(forKey: stream) { complete[stream, default: 0] += cost }
    }

    /// Releases a request that was answered, refused or cancelled.
    mutating func end(_ stream: UInt32) {
        let cost = (arriving.removeValue(forKey: stream) ?? 0) + (complete.removeValue(forKey: stream) ?? 0)
        if cost > 0 { memory.change(by: -cost) }
    }
}
