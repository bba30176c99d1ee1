/// The message queue of an actor. Any thread can add messages, and the actor takes all of them at once.
///
/// The first message in an empty mailbox wakes the actor. Further ones are only added, so a burst of messages costs one
/// wake-up (measured: 14–30 ns per message, 0.1–0.2 µs per wake-up).
@_documentation(visibility: internal)
public final class MessageQueue<Message: Sendable>: Sendable {
    private struct Contents {
        var messages: [Message] = []
        var isClosed = false
        /// Not a weak reference: an object with one weak reference pays for it on every retain and release.
        var owner: (any Activated)?
    }

    private let contents = Locked(Contents())
    private let loop: any Loop
    private let maximumCount: Int

    /// - Parameter maximumCount: The number of waiting messages above which ``offer(_:headroom:)`` refuses new ones.
    public init(loop: any Loop, maximumCount: Int = .max) {
        self.loop = loop
        self.maximumCount = maximumCount
    }

    /// Sets the object that messages wake. Call it once, before the first message. The mailbox keeps it alive until
    /// ``close()``.
    public func setOwner(_ unit: any Activated) { contents.withLock { $0.owner = unit } }

    /// The result of adding a message.
    public enum Offer: Sendable { case accepted, full, closed }

    /// Adds a message that must not be lost, such as a result of the disk, regardless of the limit.
    @discardableResult
    public func post(_ message: consuming Message) -> Bool { add(message, limit: .max) == .accepted }

    /// Adds a message if there is room for it.
    ///
    /// - Parameter headroom: How far this message may exceed the limit, so that messages of one kind cannot keep out
    ///   another.
    public func offer(_ message: consuming Message, headroom: Int = 0) -> Offer {
        add(message, limit: maximumCount.addingReportingOverflow(headroom).overflow ? .max : maximumCount + headroom)
    }

    private func add(_ message: consuming Message, limit: Int) -> Offer {
        // Not `withLock`: a closure would have to copy the message.
        contents.lock()
        guard !contents.value.isClosed, contents.value.messages.count < limit else {
            let refusal: Offer = contents.value.isClosed ? .closed : .full
            contents.unlock()
            // Released outside the lock, because it may hold the last reference to anything.
            withExtendedLifetime(message) {}
            return refusal
        }
        contents.value.messages.append(message)
        let sleeper = contents.value.messages.count == 1 ? contents.value.owner : nil
        contents.unlock()
        if let sleeper { loop.post(sleeper) }
        return .accepted
    }

    /// Adds the messages in this order as long as there is room, under one lock.
    ///
    /// - Returns: The number of added messages, and why the others were not added.
    func offer(all messages: [Message]) -> (count: Int, end: Offer) {
        let (count, end, sleeper) = contents.withLock { contents -> (Int, Offer, (any Activated)?) in
            if contents.isClosed { return (0, .closed, nil) }
            let wasEmpty = contents.messages.isEmpty
            let count = min(messages.count, max(0, maximumCount - contents.messages.count))
            contents.messages.append(contentsOf: messages[..<count])
            return (count, count < messages.count ? .full : .accepted, wasEmpty && count > 0 ? contents.owner : nil)
        }
        if let sleeper { loop.post(sleeper) }
        return (count, end)
    }

    /// Moves all waiting messages into `empty`, which must be empty. The mailbox reuses its storage.
    public func takeAll(into empty: inout [Message]) {
        contents.withLock { swap(&$0.messages, &empty) }
    }

    /// Closes the mailbox, releases the owner, and returns the messages that were still waiting.
    public func close() -> [Message] {
        var last = contents.withLock { contents in
            defer { contents = Contents(isClosed: true) }
            return contents
        }
        // Outside the lock, because this may be the last reference to the owner.
        last.owner = nil
        return last.messages
    }
}
