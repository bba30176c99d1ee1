internal import Logging
package import Raft
internal import RaftPlatform
internal import RaftProtocol
internal import RaftStorage
internal import RaftTransport

extension SharedServices: ProcessServices {
    package var nodeLoop: any Loop { loop }
    package var fileLoop: any Loop { preparation }

    package func openMarks(build: String) -> ProcessMarks? {
        let marks = ProcessMarks.open(in: directory.path, build: build, mayHandleFaults: settings.changesProcess)
        if let scopes = marks?.scopes { onClose(UnscopedTraps.shared.add(scopes)) }
        return marks
    }
    package func carry(_ holds: HoldExchange) { revocations.exchange.carry(holds) }
    package func endProcess(after delay: Duration) { loop.after(delay, Block { _exit(1) }) }

    package func listenForTraps() -> @Sendable () -> Void {
        // The first use of each allocates, which the signal handler must not do.
        _ = TrapScope.ofCaller
        _ = WakeupBatch.ofThisThread
        _ = UnscopedTraps.shared
        raft_trap_listen(
            { trap in
                guard let trap else { return UnscopedTraps.shared.mark() }
                guard let scope = TrapScope.ofCaller else { return }
                if !trap.pointee.lacks_memory { trap.pointee.is_named = scope.markTrap() }
                trap.pointee.scope = Unmanaged.passRetained(scope).toOpaque()
                trap.pointee.wakeups = WakeupBatch.ofThisThread
            },
            { trap in
                guard let trap = trap?.pointee, let address = trap.scope else { return }
                WakeupBatch.flush(abandoned: trap.wakeups)
                let scope = Unmanaged<TrapScope>.fromOpaque(address).takeUnretainedValue()
                scope.report(lacksMemory: trap.lacks_memory) { _ = usleep(UInt32($0 / .microseconds(1))) }
            })
        return { raft_trap_prepare_thread() }
    }

    /// Lists what this process holds, what hangs in it and where its state differs, or begins or ends holds.
    func serveHeld(_ call: ServerCall, _ request: HeldRequest) {
        let ledger = traps.withLock { $0 }
        @Sendable func respond(
            _ call: ServerCall, _ traps: [Trap], hangs: [HangWatch.Hang] = [], differences: [HeldResponse.Item] = []
        ) {
            let items = traps.map {
                HeldResponse.Item(
                    id: $0.id, group: $0.group,
                    kind: $0.state == .diverged ? TrapLedger.allDivergences : "\($0.subject.activity)",
                    key: $0.subject.item, text: $0.summary)
            }
            let hanging = hangs.prefix(100).map {
                HeldResponse.Item(id: "", group: Trap.group(of: $0.cluster), kind: "hang", key: "", text: $0.text)
            }
            call.respond(HeldResponse(node: settings.node.id, items: differences + items + hanging).encoded())
        }
        if !request.name.isEmpty {
            guard let activity = request.activity else {
                return call.fail(RPCStatus(refusing: "only the name of a message, timer, query or effect can be held"))
            }
            let action = "hold the \(activity) \(MemberText.escaped(request.name.cut(toBytes: 200)))"
            return audit.serve(call, .application, action) { [preparation] call in
                preparation.post(Block { respond(call, ledger.map { [$0.hold(activity, named: request.name)] } ?? []) })
            }
        }
        guard !request.release.isEmpty else {
            let differences = servedStore.withLock { $0 }?.differences ?? []
            let traps = ledger.map { $0.divergences + $0.listed } ?? []
            return respond(call, traps, hangs: ledger?.hangs.all ?? [], differences: differences)
        }
        audit.serve(call, .application, "end the hold \(MemberText.escaped(request.release.cut(toBytes: 64)))") {
            [preparation] call in
            preparation.post(Block { respond(call, ledger?.release(request.release) ?? []) })
        }
    }
}
