/// The memory that a process leaves for the next one: the ``ApplyMarks``, the ``AppliedMarks`` and the ``ScopeMarks``.
package struct ProcessMarks: Sendable {
    package static let byteCount = scopesOffset + ScopeMarks.byteCount
    private static let scopesOffset = ApplyMarks.byteCount + AppliedMarks.byteCount

    package let applying: ApplyMarks
    package let applied: AppliedMarks
    package let scopes: ScopeMarks
    package let lastEnd: ProcessEnd

    /// Reads what the last process has left, and clears it.
    ///
    /// - Parameters:
    ///   - memory: ``byteCount`` bytes, valid for as long as `owner` lives.
    ///   - boot: names this boot of the machine; empty if unknown. The ``AppliedMarks`` count only if the memory has the
    ///     same name: a power cut may have lost stores, and a release before 0.5.0, which clears the name, makes none.
    package init(_ memory: UnsafeMutableRawPointer, owner: AnyObject, build: String, boot: [UInt8]) {
        let bytes = UnsafeMutableRawBufferPointer(start: memory, count: Self.byteCount)
        func clear(_ range: Range<Int>) {
            (memory + range.lowerBound).initializeMemory(as: UInt8.self, repeating: 0, count: range.count)
        }
        lastEnd = Self.end(
            entries: Array(UnsafeRawBufferPointer(rebasing: bytes[..<ApplyMarks.byteCount])),
            scopes: Array(UnsafeRawBufferPointer(rebasing: bytes[Self.scopesOffset...])), build: build)
        let isComplete = !boot.isEmpty && bytes[ApplyMarks.spare].starts(with: boot)
        clear(0..<(isComplete ? ApplyMarks.spare.lowerBound : Self.scopesOffset))
        clear(Self.scopesOffset..<Self.byteCount)
        UnsafeMutableRawBufferPointer(rebasing: bytes[ApplyMarks.spare]).copyBytes(from: boot)
        let release = { withExtendedLifetime(owner) {} }
        applying = ApplyMarks(memory, release: release)
        applied = AppliedMarks(memory + ApplyMarks.byteCount, release: release)
        scopes = ScopeMarks(memory + Self.scopesOffset, build: build, release: release)
    }

    private static func end(entries: [UInt8], scopes: [UInt8], build: String) -> ProcessEnd {
        var end = ProcessEnd()
        // The crash of another build says nothing about this one.
        guard let ending = ScopeMarks.ending(in: scopes, of: build) else { return end }
        end.culprits = ScopeMarks.work(.trapped, in: scopes)
        var running = ScopeMarks.work(.effect, in: scopes)
        for mark in ApplyMarks.unfinished(in: entries) {
            let work = ProcessEnd.Work(
                cluster: mark.cluster, subject: TrapSubject(unread: mark.entry), entry: mark.entry)
            if mark.hasTrapped { end.culprits.append(work) } else { running.append(work) }
        }
        guard ending != .explained, end.culprits.isEmpty else { return end }
        // An attempt that ignores its cancellation runs beside the next one.
        var seen: Set<ProcessEnd.Work> = []
        end.suspects = running.filter { seen.insert($0).inserted }
        end.hasUnnamedTrap = ending == .trapped
        return end
    }
}
