internal import Raft

// Deletes a group: its leader commits the end, and then every host that knows the name gets a tombstone.

extension GroupOperations {
    func delete(_ name: String, force: Bool, _ call: HostCall) {
        let again: @Sendable () -> Void = { delete(name, force: force, call) }
        connections.askAll(.inquire, name) { reports, failures in
            let knowing = reports.filter(\.report.knowsName)
            if knowing.isEmpty, EndingRules.isDeleted(reports) { return call.end(.success(())) }
            if knowing.isEmpty, failures.isEmpty { return call.end(.failure(absent(name))) }
            if let refusal = EndingRules.ambiguity(of: name, in: reports) { return call.end(.failure(refusal)) }
            if EndingRules.isDeleted(reports) || force && !knowing.isEmpty {
                return bury(name, EndingRules.lineageToDelete(in: reports), call)
            }
            guard let leader = EndingRules.leader(in: reports) else {
                return context.retry(
                    call, because: "it has no leader; if it never will, recover it or force the deletion", again)
            }
            connections.ask(leader.host, .end, name) { result in
                switch result {
                case .failure(let error): context.retry(call, because: error.message, again)
                case .success(let ended):
                    bury(name, ended.lineage.isEmpty ? leader.report.lineage : ended.lineage, call)
                }
            }
        }
    }

    /// Leaves a tombstone on every host that knows the name. One that does not answer learns it when its replica asks.
    private func bury(_ name: String, _ lineage: [UInt64], _ call: HostCall) {
        connections.askAll(.inquire, name) { reports, _ in
            let knowing = reports.filter(\.report.knowsName)
            connections.askAll(.bury(lineage), name, of: knowing.map(\.host)) { buried, failures in
                // A host without a replica need not hold up the deletion.
                let missed = knowing.filter { $0.report.knowledge == .replica }.compactMap { failures[$0.host] }.first
                guard missed != nil || buried.isEmpty else { return call.end(.success(())) }
                context.retry(call, because: missed?.message ?? "its hosts do not answer") {
                    bury(name, lineage, call)
                }
            }
        }
    }
}
