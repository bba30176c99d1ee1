import Raft
import RaftSimulation
import RaftStorage
import TestSupport
import Testing

@Suite("The end of the log after a crash", .heavy)
struct TornTailTests {
    private let segmentBytes = 8192

    /// The second segment, which contains frames, and the position of its last frame. The first segment is too small
    /// for any of them.
    private func written(padding: Int = 3400) throws -> (disk: SimulatedFileSystem, model: Model, frame: Range<Int>) {
        let disk = SimulatedFileSystem()
        let store = try OpenLog(disk, segmentBytes: segmentBytes)
        var model = Model()
        let filler = entries(1, term: 1, sizes: [3424])
        let first = entries(2, term: 1, sizes: [padding])
        for batch in [filler, first] {
            try store.log.write([.append(batch)])
            model.perform(.append(batch))
        }
        let start = 512 + frameSize(first.byteCount)
        let last = entries(3, term: 2, sizes: [1500, 1200])
        try store.log.write([.append(last)])
        store.close()
        return (disk, model, start..<(start + frameSize(last.byteCount)))
    }

    @Test("A log with a torn end opens on a full disk, takes votes, and takes entries once there is room")
    func fullDisk() throws {
        let (disk, before, frame) = try written()
        var (model, bytes) = (before, try #require(disk.contents(of: secondSegment)))
        let cut = (frame.upperBound - 1) / 512 * 512..<frame.upperBound
        bytes.replaceSubrange(cut, with: repeatElement(0, count: cut.count))
        disk.setContents(of: secondSegment, to: bytes)
        disk.limitCapacity(disk.byteCount)
        let store = try OpenLog(disk, segmentBytes: segmentBytes)
        try model.expectHeld(by: store)
        let operations: [LogOperation] = [
            .hardState(HardState(currentTerm: 3)), .append(entries(3, term: 3, sizes: [40])),
        ]
        try store.log.write([operations[0]])
        _ = error(.outOfSpace) { try store.log.write([operations[1]]) }
        #expect(disk.contents(of: secondSegment) == bytes)
        disk.limitCapacity(nil)
        try store.log.write([])
        store.close()
        for operation in operations { model.perform(operation) }
        try model.expectHeld(by: OpenLog(disk, segmentBytes: segmentBytes))
    }

    /// Starts, expects that the last frame is removed and everything before it kept, writes, and starts again.
    private func expectCut(_ disk: SimulatedFileSystem, _ model: Model, isCopyKept: Bool = true, _ note: Comment) throws
    {
        let damaged = disk.contents(of: secondSegment)
        let store = try OpenLog(disk, segmentBytes: segmentBytes)
        try model.expectHeld(by: store)
        let names = try disk.list("/data/log")
        #expect(names.contains { $0.hasSuffix(".broken") } == isCopyKept, note)
        #expect(disk.contents(of: secondSegment) == damaged, note)
        var after = model
        let more = LogOperation.append(entries(model.last.index.next, term: 3, sizes: [40]))
        try store.log.write([more])
        after.perform(more)
        store.close()
        let again = try OpenLog(disk, segmentBytes: segmentBytes)
        try after.expectHeld(by: again)
        again.close()
    }

    private func expectRefused(_ disk: SimulatedFileSystem, _ note: Comment) {
        let before = disk.snapshot().filter { !$0.key.hasSuffix("lock") }
        let refusal = error(.corrupt) { _ = try OpenLog(disk, segmentBytes: segmentBytes) }
        #expect(refusal?.message.contains(secondSegment) == true, note)
        let isUnchanged = disk.snapshot().filter { !$0.key.hasSuffix("lock") } == before
        #expect(isUnchanged, note)
    }

    @Test(
        "A truncated last frame is removed; it counts as damage only if part of its last 8 bytes is there", .exhaustive,
        arguments: 0..<8)
    func everyByte(eighth: Int) throws {
        let (disk, model, frame) = try written()
        let whole = try #require(disk.contents(of: secondSegment))
        let vote = disk.contents(of: "/data/vote")
        for cut in stride(from: frame.lowerBound + eighth, to: frame.upperBound, by: 8) {
            var bytes = whole
            bytes.replaceSubrange(cut..<frame.upperBound, with: repeatElement(0, count: frame.upperBound - cut))
            if bytes == whole { continue }
            disk.setContents(of: "/data/vote", to: vote)
            for name in try disk.list("/data/log") where name != "0000000000000001.segment" {
                disk.setContents(of: "/data/log/\(name)", to: nil)
            }
            disk.setContents(of: secondSegment, to: bytes)
            if cut == frame.lowerBound {
                try expectCut(disk, model, isCopyKept: false, "the whole frame is missing")
            } else if cut <= frame.upperBound - 8 {
                try expectCut(disk, model, "cut at byte \(cut - frame.lowerBound)")
            } else {
                expectRefused(disk, "cut at byte \(cut - frame.lowerBound)")
            }
        }
    }

    @Test("The last frame is removed, whichever of its sectors are missing", arguments: [3400, 3376, 3352])
    func everySubsetOfSectors(padding: Int) throws {
        // With these paddings the frame's header is in one sector, or crosses into the next.
        let (disk, model, frame) = try written(padding: padding)
        let whole = try #require(disk.contents(of: secondSegment))
        let vote = disk.contents(of: "/data/vote")
        let sectors = (frame.lowerBound / 512)...((frame.upperBound - 1) / 512)
        for subset in 1..<(1 << sectors.count) {
            var bytes = whole
            for sector in sectors where subset >> (sector - sectors.lowerBound) & 1 == 1 {
                let lost = max(frame.lowerBound, sector * 512)..<min(frame.upperBound, sector * 512 + 512)
                bytes.replaceSubrange(lost, with: repeatElement(0, count: lost.count))
            }
            disk.setContents(of: "/data/vote", to: vote)
            for name in try disk.list("/data/log") where name != "0000000000000001.segment" {
                disk.setContents(of: "/data/log/\(name)", to: nil)
            }
            disk.setContents(of: secondSegment, to: bytes)
            try expectCut(
                disk, model, isCopyKept: subset != (1 << sectors.count) - 1,
                "missing sectors \(String(subset, radix: 2))")
        }
    }

    @Test(
        "If the last frame has a changed byte but no missing sector, the start is refused and nothing is changed")
    func suspect() throws {
        let (disk, _, frame) = try written()
        for offset in stride(from: frame.lowerBound, to: frame.upperBound, by: 13) {
            disk.damage(secondSegment, at: offset, mask: 0x40)
            expectRefused(disk, "byte \(offset - frame.lowerBound)")
            disk.damage(secondSegment, at: offset, mask: 0x40)
        }
    }

    @Test("A sector of zeros counts as missing only if the entry cannot contain those zeros")
    func zeroSectors() throws {
        let disk = SimulatedFileSystem()
        let store = try OpenLog(disk)
        var builder = EntryBatch.Builder(first: 1, term: 1)
        builder.append(.command, [UInt8](repeating: 0, count: 2000))
        try store.log.write([.append(builder.finish()!)])
        store.close()
        let whole = try #require(disk.contents(of: firstSegment))
        // The entry is complete. Its zeros do not matter.
        let held = try OpenLog(disk)
        #expect(held.recovered.last == LogID(term: 1, index: 1))
        held.close()
        // Damage in the record's header, with all sectors present.
        disk.damage(firstSegment, at: 512 + 72 + 8)
        let before = disk.contents(of: firstSegment)
        _ = error(.corrupt) { _ = try OpenLog(disk) }
        #expect(disk.contents(of: firstSegment) == before)
        // The frame's last sector is missing. It ends with a word that is never zero.
        var torn = whole
        let end = 512 + frameSize(2032)
        torn.replaceSubrange((end - 1) / 512 * 512..<end, with: repeatElement(0, count: (end - 1) % 512 + 1))
        disk.setContents(of: firstSegment, to: torn)
        let cut = try OpenLog(disk)
        #expect(cut.recovered.last == .zero)
        cut.close()
    }

    @Test("A sector that loses its only set bit is damaged, not missing", arguments: [1024, 1203, 1535, 2048, 2559])
    func onlyBit(offset: Int) throws {
        let disk = SimulatedFileSystem()
        let store = try OpenLog(disk)
        let (start, mask) = (512 + 72 + 32, UInt8(1) << (offset % 8))
        var builder = EntryBatch.Builder(first: 1, term: 1)
        builder.append(.command, (start..<2560).map { $0 == offset ? mask : $0 / 512 == offset / 512 ? 0 : 7 })
        try store.log.write([.append(builder.finish()!)])
        store.close()
        disk.damage(firstSegment, at: offset, mask: mask)
        _ = error(.corrupt) { _ = try OpenLog(disk) }
    }

    @Test("The copy of a removed frame contains its bytes")
    func brokenCopy() throws {
        let (disk, _, frame) = try written()
        var bytes = try #require(disk.contents(of: secondSegment))
        let lastSector = (frame.upperBound - 1) / 512 * 512
        bytes.replaceSubrange(
            lastSector..<frame.upperBound, with: repeatElement(0, count: frame.upperBound - lastSector))
        disk.setContents(of: secondSegment, to: bytes)
        try OpenLog(disk, segmentBytes: segmentBytes).close()
        let copy = try #require(disk.contents(of: "\(secondSegment).\(frame.lowerBound).broken"))
        #expect(copy.starts(with: bytes[frame.lowerBound..<lastSector]))
    }
}
