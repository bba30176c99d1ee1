/// Names a row of a ``WaitingWorkTable``, such as `actors-3-of-32/message/812.1`. The id of a hold has no slash.
struct WaitingWorkID: Equatable, CustomStringConvertible {
    enum Kind: String { case message, timer, effect }

    /// Empty for nodes.
    let group: String
    let kind: Kind
    let item: String

    var description: String { (group.isEmpty ? "" : "\(group)/") + "\(kind)/\(item)" }

    var drop: RepairAgendaRequest {
        switch kind {
        case .message: RepairAgendaRequest(.dropMessages, id: item)
        case .timer: RepairAgendaRequest(.dropTimer, id: item)
        case .effect: RepairAgendaRequest(.dropEffect, id: item)
        }
    }

    func retry() throws(Failure) -> RepairAgendaRequest {
        switch kind {
        case .message: return RepairAgendaRequest(.retryMessages, id: item)
        case .timer: return RepairAgendaRequest(.resumeTimer, id: item)
        case .effect: throw Failure(.refused, "effect \(item) needs no retry; it runs when its hold has ended")
        }
    }
}

extension WaitingWorkID {
    init?(_ text: String) {
        var parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard let item = parts.popLast(), let kind = parts.popLast().flatMap(Kind.init) else { return nil }
        self.init(group: parts.joined(separator: "/"), kind: kind, item: item)
    }
}
