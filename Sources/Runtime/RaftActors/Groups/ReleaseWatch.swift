/// Keeps the `MessageReaders` of a host up to date: it asks each other host for its outline once in each of its runs.
///
/// A new program also tells the others its outline before its replicas start. Otherwise they could log a message that it
/// lacks while it already runs.
final class ReleaseWatch<Machine: StateMachine>: Sendable {
    private struct Question {
        let run: UInt64
        var isOpen = true
    }

    static var interval: Duration { .milliseconds(250) }

    let readers: MessageReaders
    private let host: GroupHost<Machine>
    private let calls: HostCalls
    /// The last one to each host, unless it has failed.
    private let questions = Locked<[NodeID: Question]>([:])

    init(_ readers: MessageReaders, of host: GroupHost<Machine>, _ calls: HostCalls) {
        self.readers = readers
        self.host = host
        self.calls = calls
    }

    /// Notes the outline that a host has sent at its start.
    func hear(_ outline: [UInt8], from other: NodeID) {
        // The answer to an open question may be that of its earlier run.
        questions.withLock { $0[other] = nil }
        readers.update { $0.note(outline, of: other) }
    }

    /// Call it on the host's loop.
    func tick() {
        let others = host.otherHosts
        let hosts = Dictionary(uniqueKeysWithValues: others.map { ($0.id, $0.mayBeRunning) })
        readers.update { $0.note(hosts: hosts) }
        questions.withLock { $0 = $0.filter { hosts[$0.key] != nil } }
        for other in others {
            guard let run = other.run else { continue }
            let isDue = questions.withLock { questions in
                if let last = questions[other.id], last.isOpen || last.run == run { return false }
                questions[other.id] = Question(run: run)
                return true
            }
            if isDue { ask(other.id, in: run) }
        }
    }

    private func ask(_ other: NodeID, in run: UInt64) {
        calls.call(other, HostMethods.release, [], within: .seconds(2)) { [readers, questions] answer in
            let outline = try? ReleaseResponse(decoding: answer.get()).outline
            let isCurrent = questions.withLock { questions in
                guard questions[other]?.run == run else { return false }
                questions[other] = outline == nil ? nil : Question(run: run, isOpen: false)
                return true
            }
            if isCurrent, let outline { readers.update { $0.note(outline, of: other) } }
        }
    }
}
