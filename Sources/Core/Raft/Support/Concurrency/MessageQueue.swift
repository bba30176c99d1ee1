/// The message queue of an actor. Any thread can add messages, and the actor takes all of them at once.
///
/// The first message in an empty mailbox wakes the actor. Further ones are only added, so a burst of messages costs one
/// wake-up (measured: 14–30 ns per message, 0.1–0.2 µs per wake-up).
package final class MessageQueue<Message: Sendable>: Sendable {
    private struct Contents {
        var messages: [Message] = []
        /// How many commands wait in the batches of `messages`, apart from the first of each.
        var joinedCount = 0
        var isClosed = false
        /// Whether the owner has been woken for `messages`.
        var isAwake = false
        /// Not a weak reference: an object with one weak reference pays for it on every retain and release.
        var owner: (any Activated)?

        var count: Int { messages.count + joinedCount }

        /// Returns the owner if it must be woken.
        mutating func wake() -> (any Activated)? {
            guard !isAwake else { return nil }
            isAwake = true
            return owner
        }
    }

    private let contents = Locked(Contents())
    let loop: any Loop
    private let maximumCount: Int

    /// - Parameter maximumCount: The number of waiting messages above which ``offer(_:headroom:)`` refuses new ones.
    package init(loop: any Loop, maximumCount: Int = .max) {
        self.loop = loop
        self.maximumCount = maximumCount
    }

    /// Sets the object that messages wake. Call it once, before the first message. The mailbox keeps it alive until
    /// ``close()``.
    package func setOwner(_ unit: any Activated) { contents.withLock { $0.owner = unit } }

    var isClosed: Bool { contents.withLock { $0.isClosed } }

    /// The result of adding a message.
    package enum Offer: Sendable { case accepted, full, closed }

    /// Adds a message that must not be lost, such as a result of the disk, regardless of the limit.
    @discardableResult
    package func post(_ message: consuming Message) -> Bool {
        add(message, limit: .max) == .accepted
    }

    /// Like ``post(_:)``. Unless it `wakes` the actor, the message waits until something else does.
    func post(_ message: consuming Message, wakes: Bool) {
        _ = add(message, limit: .max, wakes: wakes)
    }

    /// Wakes the actor if messages wait.
    func wake() {
        if let sleeper = contents.withLock({ $0.messages.isEmpty ? nil : $0.wake() }) { loop.post(sleeper) }
    }

    /// Adds a message if there is room for it.
    ///
    /// - Parameter headroom: How far this message may exceed the limit, so that messages of one kind cannot keep out
    ///   another.
    package func offer(_ message: consuming Message, headroom: Int = 0) -> Offer {
        let (limit, overflow) = maximumCount.addingReportingOverflow(headroom)
        return add(message, limit: overflow ? .max : limit)
    }

    /// Adds as many of the messages as there is room for, so that the actor gets them together.
    ///
    /// - Parameter weight: how much a message counts towards the limit.
    /// - Returns: their number, and why the others were not added.
    func offer(all messages: [Message], weight: (Message) -> Int) -> (count: Int, rest: Offer) {
        let (count, rest, sleeper) = contents.withLock { contents -> (Int, Offer, (any Activated)?) in
            guard !contents.isClosed else { return (0, .closed, nil) }
            var count = 0
            var total = 0
            while count < messages.count, total + weight(messages[count]) <= maximumCount - contents.count {
                total += weight(messages[count])
                count += 1
            }
            guard count > 0 else { return (0, .full, nil) }
            contents.messages += messages[..<count]
            contents.joinedCount += total - count
            return (count, .full, contents.wake())
        }
        if let sleeper { loop.post(sleeper) }
        return (count, rest)
    }

    private func add(_ message: consuming Message, limit: Int, wakes: Bool = true) -> Offer {
        // Not `withLock`: a closure would have to copy the message.
        contents.lock()
        guard !contents.value.isClosed, contents.value.count < limit else {
            let refusal: Offer = contents.value.isClosed ? .closed : .full
            contents.unlock()
            // Released outside the lock, because it may hold the last reference to anything.
            withExtendedLifetime(message) {}
            return refusal
        }
        let sleeper = wakes ? contents.value.wake() : nil
        contents.value.messages.append(message)
        contents.unlock()
        if let sleeper { loop.post(sleeper) }
        return .accepted
    }

    /// Moves all waiting messages into `empty`, which must be empty. The mailbox reuses its storage.
    package func takeAll(into empty: inout [Message]) {
        contents.withLock { contents in
            swap(&contents.messages, &empty)
            contents.joinedCount = 0
            contents.isAwake = false
        }
    }

    /// Closes the mailbox, releases the owner, and returns the messages that were still waiting.
    package func close() -> [Message] {
        var last = contents.withLock { contents in
            defer { contents = Contents(isClosed: true) }
            return contents
        }
        // Outside the lock, because this may be the last reference to the owner.
        last.owner = nil
        return last.messages
    }
}
