internal import Raft

extension AgendaView {
    /// Something that was acknowledged, and is held or undelivered.
    package struct WaitingWork {
        package enum Kind: String { case message, timer, effect }

        package let kind: Kind
        package let id: String
        package let text: String
        package let reason: String
    }

    /// Returns the first `limit` items, and the number of all.
    package func waitingWork(limit: Int) -> (items: [WaitingWork], count: Int) {
        let store = context.messageStore
        let effects = node.scheduler.heldEffects.sorted { $0.key < $1.key }
        var items: [WaitingWork] = []
        if !store.held.isEmpty {
            let text = "replies and undelivered messages: \(store.held.count)"
            items.append(
                WaitingWork(
                    kind: .message, id: "replies", text: text,
                    reason: "kept by an earlier release; they wait for a retry"))
        }
        let count = items.count + store.parked.count + context.timers.heldCount + effects.count
        // One that has trapped comes first, because others may wait for it.
        let parked = store.parked.all.sorted { $0.wasLeftOut == $1.wasLeftOut ? $0.id < $1.id : $0.wasLeftOut }
        items += parked.prefix(limit).compactMap { work(for: $0) }
        let timerReason = store.parked.usage.excess.isEmpty ? "held" : "held, or too many messages wait"
        items += timers(limit: min(limit, context.timers.heldCount)).map {
            WaitingWork(kind: .timer, id: $0.id, text: $0.value, reason: timerReason)
        }
        items += effects.prefix(limit).map { id, reason in
            WaitingWork(kind: .effect, id: "\(id)", text: context.effects.text(of: id), reason: reason)
        }
        return (Array(items.prefix(limit)), count)
    }

    private func work(for parked: ParkedMessage) -> WaitingWork? {
        guard let message = parked.message else { return nil }
        let isReturned = message.purpose == .returned
        let reason: String
        switch parked.state {
        case .queued: reason = message.hold(in: node.raft.traps) == nil ? "behind earlier messages" : "held"
        case .leftOut: reason = "held; its entry was passed over"
        case .suspended: reason = "its entry was skipped; it waits for a retry"
        case .undelivered:
            let causes = [isReturned ? message.reasonOfReturn : "", parked.reason].filter { !$0.isEmpty }
            reason = "undelivered: " + causes.joined(separator: "; ")
        }
        let name = isReturned && parked.state == .undelivered ? message.textOfOriginal : message.text
        let value = message.body.isEmpty ? "without its contents" : ShownValue(bytes: Array(message.body)).text
        return WaitingWork(
            kind: .message, id: parked.id.text, text: "\(name): \(value)".cut(toBytes: 1024), reason: reason)
    }

    /// Returns the entry for an operator's order; nil if there is nothing to do.
    ///
    /// - Parameter name: the id of a parked message, `messages`, `replies` or `undelivered`.
    func entry(to action: ParkingOrder.Action, _ name: String) throws(RaftError) -> DeliveryEntry? {
        let store = context.messageStore
        let groups: [String: ParkingOrder.Selection] = [
            "messages": .all, "replies": .replies, "undelivered": .undelivered,
        ]
        guard let selection = groups[name] else {
            guard let parked = store.parked.all.first(where: { $0.id.text == name }) else {
                throw Self.refusal("no message \(name) waits; `raft held list` shows the ids")
            }
            guard action == .drop || parked.state == .undelivered || parked.state == .suspended else {
                throw Self.refusal(
                    "message \(name) needs no retry; it is delivered when its hold and those of earlier messages have ended"
                )
            }
            return .order(ParkingOrder(action: action, selection: .one(parked.id)))
        }
        if store.parked.count > 0 { return .order(ParkingOrder(action: action, selection: selection)) }
        guard selection.includesKeptReplies, !store.held.isEmpty else { return nil }
        return action == .drop ? .drop : .retry
    }
}

extension ParkedMessage {
    fileprivate var wasLeftOut: Bool { state == .leftOut || state == .suspended }
}
