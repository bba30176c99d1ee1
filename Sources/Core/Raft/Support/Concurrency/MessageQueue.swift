/// The message queue of an actor. Any thread can add messages, and the actor takes all of them at once.
///
/// The first message in an empty mailbox wakes the actor. Further ones are only added, so a burst of messages costs one
/// wake-up (measured: 14–30 ns per message, 0.1–0.2 µs per wake-up).
package final class MessageQueue<Message: Sendable>: Sendable {
    private struct Contents {
        var messages: [Message] = []
        /// A message that comes after these, and that the actor does not get before ``flush()``.
        var heldBack: Message?
        /// The group that more commands may join: that of `heldBack`, or else of the last message, which keeps it alive.
        var lastGroup: Unmanaged<CommandGroup>?
        /// The number of commands in `heldBack`.
        var heldBackCount = 0
        /// How many commands wait in the groups and batches of `messages`, apart from the first of each.
        var joinedCount = 0
        var isClosed = false
        /// Whether the owner has been woken for `messages`.
        var isAwake = false
        /// Not a weak reference: an object with one weak reference pays for it on every retain and release.
        var owner: (any Activated)?

        var count: Int { messages.count + joinedCount + heldBackCount }

        /// Returns the owner if it must be woken.
        mutating func wake() -> (any Activated)? {
            guard !isAwake else { return nil }
            isAwake = true
            return owner
        }

        mutating func flush() {
            guard let message = heldBack else { return }
            heldBack = nil
            messages.append(message)
            joinedCount += heldBackCount - 1
            heldBackCount = 0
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

    /// The result of adding a message.
    package enum Offer: Sendable { case accepted, full, closed }

    /// Adds a message that must not be lost, such as a result of the disk, regardless of the limit.
    @discardableResult
    package func post(_ message: consuming Message) -> Bool {
        add(message, limit: .max, keepsOrder: false) == .accepted
    }

    /// Like ``post(_:)``. Unless it `wakes` the actor, the message waits until something else does.
    func post(_ message: consuming Message, wakes: Bool) {
        _ = add(message, limit: .max, keepsOrder: false, wakes: wakes)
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
        return add(message, limit: overflow ? .max : limit, keepsOrder: true)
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
            contents.flush()
            contents.lastGroup = nil
            contents.messages += messages[..<count]
            contents.joinedCount += total - count
            return (count, .full, contents.wake())
        }
        if let sleeper { loop.post(sleeper) }
        return (count, rest)
    }

    /// - Parameter keepsOrder: Whether the message must not overtake a group that is held back.
    private func add(_ message: consuming Message, limit: Int, keepsOrder: Bool, wakes: Bool = true) -> Offer {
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
        if keepsOrder, contents.value.heldBackCount > 0 { contents.value.flush() }
        if contents.value.heldBackCount == 0 { contents.value.lastGroup = nil }
        contents.value.messages.append(message)
        contents.unlock()
        if let sleeper { loop.post(sleeper) }
        return .accepted
    }

    /// Adds `count` commands to the last group, or else as a new message. That is held back until ``flush()``, which the
    /// caller must arrange. Each command counts towards the limit.
    ///
    /// - Parameters:
    ///   - join: Tries to add the commands to this group. Called under the mailbox's lock.
    ///   - make: Makes the new message, and returns the group that others may join. Called under the mailbox's lock.
    @inline(__always)
    func offer(
        count: Int, join: (CommandGroup) -> Bool, orDelay make: () -> (Message, CommandGroup?)
    ) -> (offer: Offer, isNew: Bool) {
        contents.lock()
        guard !contents.value.isClosed, count <= maximumCount - contents.value.count else {
            let refusal: Offer = contents.value.isClosed ? .closed : .full
            contents.unlock()
            return (refusal, false)
        }
        if let group = contents.value.lastGroup, group.withObject(join) {
            if contents.value.heldBackCount > 0 {
                contents.value.heldBackCount += count
            } else {
                contents.value.joinedCount += count
            }
            contents.unlock()
            return (.accepted, false)
        }
        let sleeper = flushLocked()
        let (message, group) = make()
        contents.value.heldBack = message
        contents.value.heldBackCount = count
        contents.value.lastGroup = group.map(Unmanaged.passUnretained)
        contents.unlock()
        if let sleeper { loop.post(sleeper) }
        return (.accepted, true)
    }

    /// Lets the actor have the message that is held back, if there is one.
    func flush() {
        contents.lock()
        let sleeper = flushLocked()
        contents.unlock()
        if let sleeper { loop.post(sleeper) }
    }

    /// Lets no more commands join the groups that exist now.
    func closeGroups() {
        contents.lock()
        let sleeper = flushLocked()
        contents.value.lastGroup = nil
        contents.unlock()
        if let sleeper { loop.post(sleeper) }
    }

    /// Returns the owner if it must be woken.
    private func flushLocked() -> (any Activated)? {
        guard contents.value.heldBackCount > 0 else { return nil }
        contents.value.flush()
        return contents.value.wake()
    }

    /// Moves all waiting messages into `empty`, which must be empty. The mailbox reuses its storage.
    package func takeAll(into empty: inout [Message]) {
        contents.withLock { contents in
            swap(&contents.messages, &empty)
            contents.joinedCount = 0
            contents.isAwake = false
            if contents.heldBackCount == 0 { contents.lastGroup = nil }
        }
    }

    /// Closes the mailbox, releases the owner, and returns the messages that were still waiting.
    package func close() -> [Message] {
        var last = contents.withLock { contents in
            contents.flush()
            defer { contents = Contents(isClosed: true) }
            return contents
        }
        // Outside the lock, because this may be the last reference to the owner.
        last.owner = nil
        return last.messages
    }
}
