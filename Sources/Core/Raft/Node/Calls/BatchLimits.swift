/// How many commands may share a proposal. A single command may be larger.
struct BatchLimits: Sendable {
    var count: Int
    var bytes: Int

    init(_ settings: borrowing Configuration, isForwarded: Bool = false) {
        // The mailbox and the leader accept or refuse a batch as a whole, so it must be small beside their limits.
        count = max(1, min(256, settings.maximumWaitingCalls / 16))
        bytes = min(64 << 10, settings.maximumUncommittedBytes / 16)
        guard isForwarded else { return }
        count = max(1, min(count, settings.maximumForwardedCalls / 16))
        bytes = min(bytes, settings.maximumForwardedBytes / 16)
    }

    func allow(count: Int, payloadBytes: Int) -> Bool {
        count <= self.count && payloadBytes + count * EntryFormat.headerSize <= bytes
    }
}
