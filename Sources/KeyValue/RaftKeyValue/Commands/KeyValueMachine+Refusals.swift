internal import RaftKeyValueModel

extension KeyValueMachine {
    /// Why a user's command is refused in this state, for its permissions, its limits or the quota. Changes nothing.
    ///
    /// Invariant: applying the command now would change no key and no lease. The reverse does not hold.
    package func refusal(of command: StoreCommand, by user: String) throws -> RefusalReason? {
        let (head, state) = (try opened().head, try reader())
        let rights = head.policy.rights(of: user)
        do {
            for lease in try rights?.check(command) ?? [] { try state.check(lease: lease, rights, writes: true) }
            try rights?.checkGrant()
        } catch let denied as AccessDenied {
            return .denied(denied)
        }
        if let reason = KeyValueLimits.refusal(command) { return RefusalReason(decoding: reason) }
        let lackOfBytes =
            rights.flatMap { head.ledger?.lackOfBytes($0) }
            ?? (head.isFull ? .noSpace(quota: UInt64(head.quota ?? 0)) : nil)
        var steps: [NestedTransaction.Step] = []
        switch command {
        case .delete, .compact, .revoke, .setQuota, .request, .changeAccess, .raiseRevision, .checkpointLeases, .refuse:
            return nil
        case .put(let key, let value): steps = [.put(key, value)]
        case .compareAndSwap(let key, let expectation, let value):
            if try state.values.get(key, expectation.holds) ?? (expectation == .absent) { steps = [.put(key, value)] }
        case .grant(let milliseconds, _): steps = [.grant(lease: 0, milliseconds: milliseconds)]
        case .transaction(let transaction):
            let nested = transaction.asNested
            // A lease is renewed even if the rest is refused.
            guard nested.renewedLease == nil else { return nil }
            let chosen = try ChosenTransaction(nested, state.values)
            if let reason = try chosen.refusal(state.values) { return RefusalReason(decoding: reason) }
            chosen.forEachStep { steps.append($0) }
        }
        let grantCount = steps.count { if case .grant = $0.kind { true } else { false } }
        if grantCount > 0, let rights, let reason = head.ledger?.lackOfLeases(rights, adding: grantCount) {
            return reason
        }
        guard let lackOfBytes else { return nil }
        return try needsRoom(steps, state.values, countsIndex: head.historyLimit > 0) ? lackOfBytes : nil
    }

    /// Whether the steps write, and certainly do not shrink the state.
    private func needsRoom(_ steps: [NestedTransaction.Step], _ values: ValueReader, countsIndex: Bool) throws -> Bool {
        func size(key: Int, value: Int) -> Int {
            key + value + StateSum.overhead + (countsIndex ? StateSum.indexBytes(ofKey: key) : 0)
        }
        var (growth, writes) = (0, false)
        var deleted: [KeyRange] = []
        for step in steps {
            switch step.kind {
            case .put(let put):
                writes = true
                guard let count = put.value?.count else { continue }
                growth += try values.get(put.key) { count - $0.value.count } ?? size(key: put.key.count, value: count)
            case .grant: (growth, writes) = (growth + StateSum.overhead, true)
            case .delete(let range, _): deleted.append(range)
            case .read, .transaction: break
            }
        }
        guard writes else { return false }
        for range in deleted where growth >= 0 {
            // A step may delete what an earlier one has put.
            for case .put(let put) in steps.map(\.kind) where range.contains(put.key) { return false }
            try values.forEach(in: range) { key, stored in
                growth -= size(key: key.count, value: stored.value.count)
                return growth >= 0
            }
        }
        return growth >= 0
    }
}
