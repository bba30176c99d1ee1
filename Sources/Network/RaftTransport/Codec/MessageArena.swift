package import CProtobufC
internal import Raft

/// Memory for the fields of one outgoing protobuf-c message. It is freed all at once.
package struct MessageArena: ~Copyable {
    let state: UnsafeMutablePointer<Arena>

    /// - Parameter budget: the maximum number of bytes that this arena allocates.
    package init(budget: Int) {
        state = .allocate(capacity: 1)
        state.initialize(to: Arena(budget: budget))
    }

    deinit {
        state.pointee.release()
        state.deallocate()
    }

    /// Copies bytes into the arena. Traps if the budget is exceeded: outgoing messages are limited before they are
    /// built.
    package borrowing func bytes(_ bytes: some Collection<UInt8>) -> ProtobufCBinaryData {
        let count = bytes.count
        guard count > 0 else { return ProtobufCBinaryData(len: 0, data: nil) }
        let copy = room(for: count).bindMemory(to: UInt8.self, capacity: count)
        _ = UnsafeMutableBufferPointer(start: copy, count: count).initialize(from: bytes)
        return ProtobufCBinaryData(len: count, data: copy)
    }

    /// Copies a string into the arena, with a terminating zero byte. A zero byte within the string truncates it.
    package borrowing func string(_ string: String) -> UnsafeMutablePointer<CChar> {
        let utf8 = string.utf8
        let copy = room(for: utf8.count + 1).bindMemory(to: CChar.self, capacity: utf8.count + 1)
        var end = copy
        for byte in utf8 {
            end.initialize(to: CChar(bitPattern: byte))
            end += 1
        }
        end.initialize(to: 0)
        return copy
    }

    /// Copies the elements of a repeated message field into the arena, in the layout of protobuf-c.
    package borrowing func repeated<Message>(
        _ messages: [Message]
    ) -> UnsafeMutablePointer<UnsafeMutablePointer<Message>?>? {
        guard !messages.isEmpty else { return nil }
        let pointers = room(for: messages.count * MemoryLayout<UnsafeMutablePointer<Message>?>.stride)
            .bindMemory(to: UnsafeMutablePointer<Message>?.self, capacity: messages.count)
        for (position, message) in messages.enumerated() {
            (pointers + position).initialize(to: one(message))
        }
        return pointers
    }

    /// Copies the elements of a repeated field into the arena.
    package borrowing func list<Element>(_ elements: [Element]) -> UnsafeMutablePointer<Element>? {
        guard !elements.isEmpty else { return nil }
        return room(for: elements.count * MemoryLayout<Element>.stride)
            .initializeMemory(as: Element.self, from: elements, count: elements.count)
    }

    /// Copies the elements of a repeated string field into the arena.
    package borrowing func strings(_ strings: [String]) -> UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>? {
        var copies: [UnsafeMutablePointer<CChar>?] = []
        for text in strings { copies.append(string(text)) }
        return list(copies)
    }

    /// Copies a nested message into the arena.
    package borrowing func one<Message>(_ message: Message) -> UnsafeMutablePointer<Message> {
        let copy = room(for: MemoryLayout<Message>.size).bindMemory(to: Message.self, capacity: 1)
        copy.initialize(to: message)
        return copy
    }

    private borrowing func room(for count: Int) -> UnsafeMutableRawPointer {
        guard let room = state.pointee.allocate(count) else {
            preconditionFailure("an outgoing message exceeds its memory budget by an allocation of \(count) bytes")
        }
        return room
    }
}
