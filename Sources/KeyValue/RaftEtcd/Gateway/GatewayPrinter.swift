internal import RaftTransport
internal import Synchronization

/// Passes on the answers to one request in order, and prints the large ones as JSON on the thread for large work.
final class GatewayPrinter: Sendable {
    private let largeWork: LargeWork
    private let memory: MemoryShare
    private let deliver: @Sendable (GatewayAnswer) -> Void
    /// The number of answers on that thread. Later answers follow them there, whatever their size.
    private let printingCount = Atomic(0)

    init(_ largeWork: LargeWork, memory: MemoryShare, deliver: @escaping @Sendable (GatewayAnswer) -> Void) {
        self.largeWork = largeWork
        self.memory = memory
        self.deliver = deliver
    }

    func send(_ answer: GatewayAnswer) {
        let byteCount =
            switch answer {
            case .response(let message, _), .message(let message, _): message.count
            default: 0
            }
        guard largeWork.isLarge(byteCount) || printingCount.load(ordering: .acquiring) > 0 else {
            return deliver(answer)
        }
        // Counted while it waits for that thread, because the next answer may be built meanwhile.
        let countedBytes = answer.countedBytes
        if countedBytes > 0, let status = memory.overrun, let failure = answer.replaced(by: status) {
            return send(failure)
        }
        memory.change(by: countedBytes)
        printingCount.add(1, ordering: .relaxed)
        largeWork.run { [self] in
            switch byteCount > 0 ? answer.part(hasBegun: true) : nil {
            case .page(let page): deliver(.page(page))
            case .line(let line): deliver(.line(line))
            case .end, nil: deliver(answer)
            }
            memory.change(by: -countedBytes)
            printingCount.subtract(1, ordering: .releasing)
        }
    }
}
