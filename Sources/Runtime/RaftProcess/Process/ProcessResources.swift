internal import Raft

/// The files and threads of a host. They are closed last, or when the last reference is dropped.
final class ProcessResources: Sendable {
    private struct State {
        var steps: [Block] = []
        var threads: [String: ThreadLoop] = [:]
        var audit: AuditLog?
        var isClosed = false
    }

    let loops: ProcessLoops
    private let state = Locked(State())

    init(clientLoopCount: Int = 0) { loops = ProcessLoops(clientLoopCount: clientLoopCount) }

    /// Adds a step to closing. The last one added runs first, and all run before the threads end.
    func onClose(_ step: @escaping @Sendable () -> Void) { state.withLock { $0.steps.append(Block(step)) } }

    func keep(_ audit: AuditLog) { state.withLock { $0.audit = audit } }

    func thread(named name: String, isBackground: Bool = false) -> ThreadLoop {
        state.withLock { state in
            let thread = state.threads[name] ?? ThreadLoop(name: name, isBackground: isBackground)
            if state.isClosed { thread.stop() } else { state.threads[name] = thread }
            return thread
        }
    }

    /// - Parameter last: runs when the files are closed, before the event loops end.
    func close(_ last: () async -> Void = {}) async {
        guard let closed = closeFiles() else { return }
        await closed.audit?.close()
        await last()
        await loops.shutDown()
    }

    deinit {
        guard let closed = closeFiles() else { return }
        closed.audit?.beginClosing {}
        loops.beginShutdown()
    }

    private func closeFiles() -> State? {
        var open = state.withLock { exchange(&$0, with: State(isClosed: true)) }
        guard !open.isClosed else { return nil }
        while let step = open.steps.popLast() { step.activate() }
        for thread in open.threads.values { thread.stop() }
        return open
    }
}
