internal import Logging
internal import Raft
internal import RaftStorage

// Replaces a replica by a tombstone. After a crash before that is durable, the replica starts again, and learns its end once more.

extension GroupHost {
    typealias Ended = @Sendable (RaftError?) -> Void

    /// - Parameter lineage: that of the deleted or the recovered group, if it is known.
    func end(
        _ name: String, _ ending: EndingRules.Ending, lineage: [UInt64] = [], then done: @escaping Ended = { _ in }
    ) {
        switch ending {
        case .superseded:
            end(
                name, as: .left, lineage: lineage.isEmpty ? nil : lineage,
                keepingBecause: "it was recovered without this replica", then: done)
        case .probablyDeleted:
            end(name, as: .deleted, lineage: lineage, keepingBecause: "a group of its name was deleted", then: done)
        case .deleted: end(name, as: .deleted, lineage: lineage.isEmpty ? nil : lineage, then: done)
        }
    }

    /// - Parameters:
    ///   - lineage: what the tombstone names; nil for that of the replica.
    ///   - reason: why the data is set aside; nil erases it, if its generation is known.
    ///   - keepsMove: whether a new replica follows. After a crash in between, the next start begins that.
    func end(
        _ name: String, as kind: Tombstone, lineage: [UInt64]? = nil, keepingBecause reason: String? = nil,
        keepsMove: Bool = false,
        then done: @escaping Ended = { _ in }
    ) {
        changing[name] = []
        let replica = replicas[name]
        @Sendable func finish() {
            if !keepsMove { memory[move: name] = nil }
            memory[ended: name] = lineage ?? report(name).lineage
            log.end(replica?.incarnation, of: name, kind) { [self] outcome in
                if case .success = outcome { forget(name, kind) }
                finishChange(name) { done(outcome.failure) }
            }
        }
        let text = kind == .deleted ? "group \(name) was deleted" : "host \(id) has left group \(name)"
        stop(replica, LinkEnd(text, kind == .deleted && reason == nil ? .groupDeleted : .ordinary)) { [self] in
            let own = report(name)
            // Of two copies of a directory, the one that is refused may have writes that the other lacked.
            let isOutdated = kind == .left && memory[isOutdated: own.incarnation]
            // The planner replaces a voter that has stopped without an operator's word.
            let hasFailed = own.stopReason != nil && own.configuration?.isVoter(id) == true && isPlanned(name)
            guard let replica, own.last != .zero,
                let reason = reason
                    ?? (own.generation == nil || isOutdated || hasFailed ? "it could not start, and was replaced" : nil)
            else { return finish() }
            setAside(replica, "group \(name) through entry \(own.last): \(reason)") { [self] error in
                guard let error else { return finish() }
                keepStopped(replica, error)
                finishChange(name) { done(error) }
            }
        }
    }

    private func setAside(_ replica: Replica, _ reason: String, _ done: @escaping Ended) {
        loops.builds().post(
            Block { [self] in
                do {
                    let path = try log.setAside(replica.incarnation, cluster: template.cluster, reason: reason)
                    logger.warning("set aside in \(path): \(reason)")
                    loop.post(Block { done(nil) })
                } catch {
                    let failure = RaftError(
                        .storage, "the replica on host \(id) has ended, but cannot be set aside: \(error)")
                    loop.post(Block { done(failure) })
                }
            })
    }

    func forget(_ name: String, _ kind: Tombstone) {
        (tombstones[name], memory[claim: name]) = (kind, Claim())
        if kind == .deleted { noteDeleted(name) }
        // The group may still be short of a voter.
        if settings.layout?.index(of: name) != nil {
            inventory.noteCall(about: name, isLikelyNeeded: replicas[name]?.soundAt == nil)
        }
        startFailures.withLock { $0[name] = nil }
        skipped.withLock { $0[name] = nil }
        guard let replica = replicas.removeValue(forKey: name) else { return }
        (memory[isOutdated: replica.incarnation], memory[generationOf: replica.incarnation]) = (false, nil)
        memory[isOutvoted: replica.incarnation] = false
        (withdraw(name)?.reads ?? loops.reads()).post(
            Block { [log, logger] in
                do { try log.removeSnapshots(of: replica.incarnation) } catch {
                    logger.warning("the snapshots of group \(name) stay until the next start: \(error)")
                }
            })
    }
}
