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
        let marks = ApplyMarks.open(
            in: directory.path, hasGroups: hasGroups, besides: Set(traps.compactMap(\.place?.entry)), logger: logger)
        raft_trap_listen { lacksMemory in
            let pause = { (time: Duration) in _ = usleep(UInt32(time / .microseconds(1))) }
            // The other threads use this time to answer the caller, tell the other members and hand leaderships over.
            if TrapScope.noteTrap(lacksMemory: lacksMemory, pause: pause) || TrapScope.noteStrayTrap(pause: pause) {
                pause(.milliseconds(300))
            }
        }
        let ledger = TrapLedger(
            traps, build: "\(Release.build ?? "") \(configuration.applicationVersion)", applied: marks?.applied,
            unfinished: marks?.unfinished ?? [:], seed: .random(in: .min ... .max),
            thread: {
                raft_trap_prepare_thread()
                return raft_thread_id()
            }, save: { (try? file.write($0)) != nil })
        (configuration.environment.applyMarks, configuration.environment.traps) = (marks?.applying, ledger)
        self.traps.withLock { $0 = ledger }
        for trap in ledger.held { logger.error("\(Self.place(trap.cluster))\(trap.summary); see `raft held list`") }
        let isEnding = Locked(false)
        every(HangWatch.interval) { [logger, loop, preparation, endsAfterHang = settings.endsAfterHang] in
            for hang in ledger.hangs.look() { logger.error("\(Self.place(hang.cluster))\(hang.text)") }
            if ledger.isHolding { preparation.post(Block { ledger.forgetOldHangs() }) }
            guard endsAfterHang, let hang = ledger.hangs.endless, !isEnding.withLock({ exchange(&$0, with: true) })
            else { return }
            logger.error("\(Self.place(hang.cluster))\(hang.text); this process ends, so that it can be restarted")
            ledger.onTrap(())
            loop.after(.seconds(1), Block { _exit(1) })
        }
    }

    private static func place(_ cluster: String) -> String {
        let group = Trap.group(of: cluster)
        return group.isEmpty ? "" : "group \(MemberText.escaped(group)): "
    }

    /// Lists what this process holds and what hangs in it, or ends holds.
    func serveHeld(_ call: ServerCall, _ request: HeldRequest) {
        let ledger = traps.withLock { $0 }
        @Sendable func respond(_ call: ServerCall, _ traps: [Trap], hangs: [HangWatch.Hang] = []) {
            let items = traps.map {
                HeldResponse.Item(
                    id: $0.id, group: $0.group, kind: "\($0.subject.activity)", key: $0.subject.key, text: $0.summary)
            }
            let hanging = hangs.prefix(100).map {
                HeldResponse.Item(id: "", group: Trap.group(of: $0.cluster), kind: "hang", key: "", text: $0.text)
            }
            call.respond(HeldResponse(node: settings.node.id, items: items + hanging).encoded())
        }
        guard !request.release.isEmpty else {
            return respond(call, ledger?.held ?? [], hangs: ledger?.hangs.all ?? [])
        }
        audit.serve(call, .application, "end the hold \(MemberText.escaped(request.release.cut(toBytes: 64)))") {
            [preparation] call in
            preparation.post(Block { respond(call, ledger?.release(request.release) ?? []) })
        }
    }
}
