internal import Logging
package import Raft
internal import RaftPlatform
internal import RaftProtocol
internal import RaftStorage
internal import RaftTransport

extension SharedServices {
    /// Makes the process name the traps and hangs of its program, and hold what has trapped in earlier runs. Its nodes
    /// also learn which members are too old for some of the program's commands.
    package func watchProgram(_ configuration: inout Configuration, hasGroups: Bool) throws(RaftError) {
        configuration.environment.olderMembers = { [exchange = revocations.exchange] in exchange.olderMembers }
        let file = TrapFile(in: directory.path)
        let traps: [Trap]
        do { traps = try file.read() } catch {
            throw RaftError(
                .wrongDirectory,
                "\(file.path) cannot be read: \(error.message). It may hold this member's promise not to apply an entry. Remove the file if `raft held list` shows no waiting entry on the other members; otherwise replace this member"
            )
        }
        let build = "\(Release.build ?? "") \(configuration.applicationVersion)"
        let marks = ProcessMarks.open(in: directory.path, build: build)
        marks?.logSuspects(in: directory.path, hasGroups: hasGroups, to: logger)
        onClose { marks?.scopes.explainEnd() }
        Self.listenForTraps()
        let ledger = TrapLedger(
            traps, build: build, applied: marks?.applied, scopes: marks?.scopes,
            lastEnd: marks?.lastEnd ?? ProcessEnd(),
            seed: .random(in: .min ... .max), prepareThread: { raft_trap_prepare_thread() },
            save: { (try? file.write($0)) != nil })
        configuration.environment.applyMarks = marks?.applying
        configuration.environment.traps = ledger
        self.traps.withLock { $0 = ledger }
        for trap in ledger.listed { logger.error("\(Self.place(trap.cluster))\(trap.summary); see `raft held list`") }
        let isEnding = Locked(false)
        every(HangWatch.interval) { [logger, loop, preparation, endsAfterHang = settings.endsAfterHang] in
            for hang in ledger.hangs.look() { logger.error("\(Self.place(hang.cluster))\(hang.text)") }
            if ledger.isHolding { preparation.post(Block { ledger.forgetOldHangs() }) }
            guard endsAfterHang, let hang = ledger.hangs.endless, !isEnding.withLock({ exchange(&$0, with: true) })
            else { return }
            logger.error("\(Self.place(hang.cluster))\(hang.text); this process ends, so that it can be restarted")
            marks?.scopes.explainEnd()
            ledger.onTrap(())
            loop.after(.seconds(1), Block { _exit(1) })
        }
    }

    private static func listenForTraps() {
        // The first use of each allocates, which the signal handler must not do.
        _ = TrapScope.ofCaller
        _ = WakeupBatch.ofThisThread
        raft_trap_listen(
            { trap in
                guard let trap, let scope = TrapScope.ofCaller else { return }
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
    }

    /// Begins to swap holds with the other members.
    ///
    /// - Parameter cluster: called on the nodes' loop; returns nil while the members are not known.
    package func exchangeHolds(in cluster: @escaping @Sendable () -> HoldExchange.Cluster?) {
        guard let holds = traps.withLock({ $0 }).map(HoldExchange.init) else { return }
        revocations.exchange.carry(holds)
        every(HoldExchange.interval, atOnce: true) { [preparation] in
            if let cluster = cluster() { preparation.post(Block { holds.update(cluster) }) }
        }
    }

    private static func place(_ cluster: String) -> String {
        let group = Trap.group(of: cluster)
        return group.isEmpty ? "" : "group \(MemberText.escaped(group)): "
    }

    /// Lists what this process holds and what hangs in it, or begins or ends holds.
    func serveHeld(_ call: ServerCall, _ request: HeldRequest) {
        let ledger = traps.withLock { $0 }
        @Sendable func respond(_ call: ServerCall, _ traps: [Trap], hangs: [HangWatch.Hang] = []) {
            let items = traps.map {
                HeldResponse.Item(
                    id: $0.id, group: $0.group, kind: "\($0.subject.activity)", key: $0.subject.item, text: $0.summary)
            }
            let hanging = hangs.prefix(100).map {
                HeldResponse.Item(id: "", group: Trap.group(of: $0.cluster), kind: "hang", key: "", text: $0.text)
            }
            call.respond(HeldResponse(node: settings.node.id, items: items + hanging).encoded())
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
            return respond(call, ledger?.listed ?? [], hangs: ledger?.hangs.all ?? [])
        }
        audit.serve(call, .application, "end the hold \(MemberText.escaped(request.release.cut(toBytes: 64)))") {
            [preparation] call in
            preparation.post(Block { respond(call, ledger?.release(request.release) ?? []) })
        }
    }
}
