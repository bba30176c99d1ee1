internal import DequeModule
internal import NIOCore
internal import Raft
internal import RaftKeyValue

/// Passes events and other work to the loop of the watches, in order. Commands are applied without waiting for it.
///
/// If that loop falls behind, consecutive events are joined. Above a limit they are dropped, and the watches read the
/// history instead.
final class WatchInbox: Sendable {
    static let maximumBytes = 32 << 20
    /// Joining copies, so larger events stay apart.
    private static let maximumJoinedBytes = 64 << 10

    private enum Item {
        case event(StateEvent)
        case work(@Sendable () -> Void)
    }
    private struct State {
        var items = Deque<Item>()
        var byteCount = 0

        /// - Returns: false if the event became a part of the last item.
        mutating func add(_ event: StateEvent) -> Bool {
            let event = byteCount < maximumBytes ? event : .replaced(through: event.through)
            byteCount += event.byteCount
            switch (items.popLast(), event) {
            case (.event(.replaced)?, .replaced):
                items.append(.event(event))
                return false
            case (.event(.applied(let changes, let previous, _))?, .applied(let more, let morePrevious, let through))
            where changes.count + previous.count + event.byteCount <= maximumJoinedBytes:
                items.append(.event(.applied(changes + more, previous: previous + morePrevious, through: through)))
                return false
            case (let last, _):
                if let last { items.append(last) }
                items.append(.event(event))
                return true
            }
        }
    }
    private let state = Locked(State())
    private let eventLoop: (any EventLoop)?

    /// - Parameter eventLoop: nil does everything at once, on the caller's thread.
    init(on eventLoop: (any EventLoop)?) { self.eventLoop = eventLoop }

    /// - Parameter handle: must be the same for all events.
    func post(_ event: StateEvent, to handle: @escaping @Sendable (StateEvent) -> Void) {
        guard let eventLoop else { return handle(event) }
        if state.withLock({ $0.add(event) }) { eventLoop.execute { [self] in runNext(handle) } }
    }

    /// Runs work after all earlier events and work.
    func perform(_ work: @escaping @Sendable () -> Void, _ handle: @escaping @Sendable (StateEvent) -> Void) {
        guard let eventLoop else { return work() }
        state.withLock { $0.items.append(.work(work)) }
        eventLoop.execute { [self] in runNext(handle) }
    }

    private func runNext(_ handle: (StateEvent) -> Void) {
        let item = state.withLock { state in
            let item = state.items.popFirst()
            if case .event(let event) = item { state.byteCount -= event.byteCount }
            return item
        }
        switch item {
        case .event(let event): handle(event)
        case .work(let work): work()
        case nil: break
        }
    }
}

extension StateEvent {
    var through: UInt64 {
        switch self {
        case .applied(_, _, let through), .appliedWithoutPrevious(_, let through), .replaced(let through): through
        }
    }

    fileprivate var byteCount: Int {
        switch self {
        case .applied(let changes, let previous, _): changes.count + previous.count
        case .appliedWithoutPrevious(let changes, _): changes.count
        case .replaced: 0
        }
    }
}
