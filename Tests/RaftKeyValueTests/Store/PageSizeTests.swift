import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("A state from a machine with another page size")
struct PageSizeTests {
    private static let otherSizes = [4096, 16384, 32768].filter { $0 != PageSeals.pageBytes }
    let directory: TemporaryDirectory
    private var state: String { directory.file("state") }
    private var index: URL { URL(fileURLWithPath: state + "/" + IndexFile.name) }

    init() throws {
        directory = try TemporaryDirectory(isInMemory: true)
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.grant(milliseconds: 5000)])
        try machine.close()
    }

    /// Writes meta pages that state this page size, where LMDB would have put them.
    private func writeMetaPages(_ count: Int, pageBytes: Int) throws {
        var bytes = try Data(contentsOf: index)
        var meta = Array(bytes.prefix(152))
        meta[41] = UInt8(pageBytes >> 8)
        for page in 0..<count { bytes.replaceSubrange(page * pageBytes..<page * pageBytes + meta.count, with: meta) }
        try bytes.write(to: index)
    }

    @Test("It is no damage, and is rebuilt only if its source is whole", arguments: otherSizes)
    func rebuilt(pageBytes: Int) throws {
        try writeMetaPages(2, pageBytes: pageBytes)
        let reason =
            "the key-value state has pages of \(pageBytes) bytes, but this machine needs \(PageSeals.pageBytes)"
        #expect(StateInspection(directory: state) == .unused(reason))

        let before = try Data(contentsOf: index)
        #expect(throws: RaftError(.storage, reason)) {
            _ = try KeyValueMachine(directory: state, initialMapBytes: 1 << 20, background: nil) {
                throw RaftError(.storage, $0)
            }
        }
        #expect(try Data(contentsOf: index) == before)

        let machine = try KeyValueMachine(in: directory)
        #expect(machine.discardReason == reason && !machine.wasDamaged && machine.lastApplied == nil)
        #expect(PageSeals.pageBytes(ofIndex: index.path) == PageSeals.pageBytes)
    }

    @Test("Another size in only one meta page is damage", arguments: otherSizes + [0])
    func damaged(pageBytes: Int) throws {
        try writeMetaPages(1, pageBytes: pageBytes)
        #expect(try KeyValueMachine(in: directory).wasDamaged)
    }
}
