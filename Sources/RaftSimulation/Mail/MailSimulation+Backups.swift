internal import Raft
internal import RaftApplication
internal import RaftStorage

// Takes the steps of a backup of hosts, and restores it on new members.

extension MailSimulation {
    struct Backup {
        /// At its beginning.
        let ledger: BankLedger
        let snapshots: [Saved]
    }

    struct Saved {
        let manifest: SnapshotManifest
        let bytes: [UInt8]
        let marks: DeliveryProgress
    }

    /// Makes a backup under full load. The first attempts may have an election during their pause.
    func backUp() throws -> Backup {
        load = 100
        try pass(milliseconds: 200)
        let earlier = ledger
        for attempt in 0..<6 {
            try wait(for: "leaders") { groups.indices.allSatisfy { leader(of: $0) != nil } }
            guard let snapshots = try makeCut(withElection: attempt < 2 && chance(50)) else { continue }
            try pass(milliseconds: 60)
            return Backup(ledger: earlier, snapshots: snapshots)
        }
        throw Violation(invariant: "M4", text: "no attempt of a backup has given one moment")
    }

    private func makeCut(withElection: Bool) throws -> [Saved]? {
        let leaders = groups.indices.compactMap { leader(of: $0) }
        guard let earlier: [DeliveryProgress] = try ask(leaders, { $0.node.batchReceiver?.pause($1) }) else {
            return nil
        }
        if withElection {
            say("an election during the pause")
            faultCount += 1
            pick(leaders).node?.leadership.transfer { _ in }
        }
        let saved: [Saved]? = try ask(leaders) { process, done in
            process.node.batchReceiver?.saveAndResume { [snapshots = process.snapshots] built in
                do {
                    let reader = try snapshots.reader(of: built.get().id)
                    var contents = SnapshotContents(reader)
                    let (bytes, marks) = (try contents.all(), try DeliveryProgress(in: reader))
                    done(.success(Saved(manifest: reader.manifest, bytes: bytes, marks: marks)))
                } catch {
                    done(.failure(RaftError(error, or: .storage)))
                }
            }
        }
        guard let saved, let gaps = DeliveryProgress.gaps(in: saved.map(\.marks), after: earlier) else {
            say("the snapshots are not one moment")
            return nil
        }
        guard gaps.isEmpty || ledger.hasRecovered else {
            throw Violation(invariant: "M2", text: "without a recovery, a backup says that \(gaps[0])")
        }
        return saved
    }

    /// Has each leader take a step, some of them late. Nil if one fails.
    private func ask<Value: Sendable>(
        _ leaders: [BankMember],
        _ step: @escaping (BankMember.Process, @escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void
    ) throws -> [Value]? {
        let answers = Locked<[Int: Result<Value, RaftError>]>([:])
        for (place, leader) in leaders.enumerated() {
            scheduler.schedule(after: pick([0, 0, 30, 250]) * 1_000_000) {
                guard let process = leader.process else { return }
                step(process) { answer in answers.withLock { $0[place] = answer } }
            }
        }
        try wait(for: "a step of a backup") { answers.withLock { $0.count } == leaders.count }
        let values = leaders.indices.compactMap { place in try? answers.withLock { $0[place] }?.get() }
        return values.count == leaders.count ? values : nil
    }

    func restore(_ backup: Backup) throws {
        say("the backup is restored")
        for member in members { member.crash(losingPower: false) }
        generation += 1
        ledger.restore(backup.ledger)
        for (index, saved) in backup.snapshots.enumerated() {
            let release = groups[index].members[0].release
            groups[index] = Group(members: (0..<3).map { _ in makeMember(of: index, release: release) })
            let voters = try configuration(of: groups[index].members)
            for member in groups[index].members { try member.restore(saved.manifest, saved.bytes, among: voters) }
        }
        load = 40
        try pass(milliseconds: 800)
    }
}
