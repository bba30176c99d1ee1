internal import Logging
internal import Raft
internal import RaftStorage

/// A part of a host. It runs on the host's loop.
protocol HostPart: Sendable {
    var context: HostContext { get }
}

extension HostPart {
    var id: NodeID { context.id }
    var settings: HostConfiguration { context.settings }
    var template: Configuration { context.template }
    var phase: HostContext.Phase { context.phase }
    var loop: GridLoop { context.loop }
    var connections: HostConnections { context.connections }
    var log: SharedLog { context.log }
    var memory: HostMemory { context.memory }
    var logger: Logger { context.logger }
}

/// A part of a host that has state of its own.
///
/// All these actors have the host's loop as their executor, so they enter each other synchronously and never wait. Others
/// change an actor's state by sending it a message, and read it through its `nonisolated` members.
protocol HostActor: Actor, HostPart {
    associatedtype Message: Sendable

    func receive(_ message: Message)
}

extension HostActor {
    /// Has the actor handle a message before this returns. Call it on the host's loop.
    nonisolated func send(_ message: Message) { onLoop { $0.receive(message) } }

    /// Has the actor handle a message in a later pass of the loop. Call it on any thread.
    nonisolated func post(_ message: Message) { loop.post(Block { self.send(message) }) }

    /// Wraps a closure of this actor for a device that calls back **on the host's loop**. Debug builds check that.
    func callback<Value: Sendable>(_ body: @escaping (Value) -> Void) -> @Sendable (Value) -> Void {
        // The closure is isolated to this actor, and runs only on the actor's executor.
        nonisolated(unsafe) let body = body
        return { [executor = context.executor] value in
            #if DEBUG
                executor.checkIsolated()
            #endif
            body(value)
        }
    }

    /// Like ``callback(_:)``, without a value.
    func action(_ body: @escaping () -> Void) -> @Sendable () -> Void {
        let run = callback { (_: Void) in body() }
        return { run(()) }
    }

    /// Wraps a closure of this actor for a caller on any thread. It runs in a later pass of the loop.
    func posting(_ body: @escaping () -> Void) -> @Sendable () -> Void {
        let block = Block(action(body))
        return { [loop] in loop.post(block) }
    }

    // MARK: Calls to devices that continue in this actor

    func after(_ delay: Duration, _ body: @escaping () -> Void) { loop.after(delay, Block(action(body))) }
    func countdown(then body: @escaping () -> Void) -> Countdown { Countdown(on: loop, action(body)) }
    func flushMemory(then body: @escaping () -> Void) { memory.flush(action(body)) }

    func ask(
        _ host: NodeID, _ request: GroupRequest, _ name: String,
        then body: @escaping (Result<GroupReport, RaftError>) -> Void
    ) {
        connections.ask(host, request, name, answer: callback(body))
    }

    /// Asks all hosts about a group, which does not wake it.
    func inquire(about name: String, then body: @escaping (Reports) -> Void) {
        let answered = callback(body)
        connections.askAll(.inquire, name) { reports, _ in answered(reports) }
    }
}
