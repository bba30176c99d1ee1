internal import Logging

// Names the field in which an outvoted `Codable` state differs from the one that replaces it.

extension Applier {
    /// Beyond these limits the repair goes on without a name.
    private static var maximumEntryCount: UInt64 { 50_000 }
    private static var maximumCost: Int { 1_000_000 }

    /// Returns the outvoted state as it is after `last`, so that later entries do not count as differences. Nobody is served
    /// from it. Nil if it cannot be compared.
    func outvotedState(after last: LogID) -> CodedState? {
        let own = lastAppliedID.index
        // A start discards an outvoted state.
        guard own > 0 || settings.environment.past != .outvoted, own <= last.index,
            last.index.rawValue - own.rawValue <= Self.maximumEntryCount,
            CodedState.of(machine)?.isIndependentCopy == true,
            own == last.index
                || (try? reader.readNow(from: last.index, through: last.index, maximumBytes: 1))?.last == last
        else { return nil }
        while lastAppliedID.index < last.index {
            let next = lastAppliedID.index.next
            let through = min(last.index, runEnd(from: next))
            guard
                let batch = try? reader.readNow(from: next, through: through, maximumBytes: settings.maximumApplyBytes)
            else { return nil }
            apply([batch], calls: [])
            guard failure == nil, lastAppliedID.index >= next else { return nil }
        }
        return CodedState.of(machine)
    }

    /// Logs the path, but not the values, which may be secret.
    func logDifference(from outvoted: CodedState) {
        guard let new = CodedState.of(machine) else { return }
        builder?.betweenBuilds { [logger, index = lastAppliedID.index, limit = Self.maximumCost] in
            guard let own = try? CodedDigest(of: outvoted.value, keepsParts: true, while: { $0 <= limit }),
                let other = try? CodedDigest(of: new.value, keepsParts: true, while: { $0 <= limit }),
                let path = own.firstDifference(from: other)?.path.drop(while: { $0 == "." })
            else { return }
            let field = path.isEmpty ? "its value" : String(path.prefix(400).filter { !$0.isNewline })
            logger?.error("the replaced state differed from the leader's after entry \(index), first in \(field)")
        }
    }
}
