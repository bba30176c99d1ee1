/// The memory that a process leaves for the next one: the ``ApplyMarks``, the ``AppliedMarks`` and the ``ScopeMarks``.
///
/// It is the file `applying`, which is mapped into memory and never synced. Its parts follow each other:
///
///     64 slots of 256 bytes   the commands that are being applied: u64 index, u64 term, u8 length and name of the
///                             cluster or group; the last byte is 1 after a trap. The last slot has the machine's boot
///                             id at byte 8
///     4096 slots of 16 bytes  u64 hash of a name, u64 highest index applied under it; valid only with that boot id
///     256 slots of 1 KiB      the running effects, and why the process has ended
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
        end.hasUnscopedTrap = ending == .trappedOutsideScopes
        return end
    }
}
