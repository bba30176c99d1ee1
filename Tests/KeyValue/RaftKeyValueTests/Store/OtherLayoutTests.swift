import CLMDB
import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("A state from a machine with another page size or another LMDB")
struct OtherLayoutTests {
    private static let otherSizes = [4096, 16384, 32768].filter { $0 != PageSeals.pageBytes }
    private static let own = LMDBLibrary.loaded.format
    /// The version of each format, its header, and what writes it.
    private static let otherFormats: [(UInt32, Int, String)] = [
        (1, 16, "LMDB 0.9"), (3, 24, "LMDB 1.0"), (4, 24, "an LMDB with file format 4"),
    ].filter { $0.0 != own.version }
    let directory: TemporaryDirectory
    private var state: String { directory.file("state") }
    private var index: URL { URL(fileURLWithPath: state + "/" + IndexFile.name) }

    init() throws {
        directory = try TemporaryDirectory(isInMemory: true)
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.grant(milliseconds: 5000)])
        try machine.close()
    }

    /// Writes meta pages that state this layout, where LMDB would have put them.
    private func writeMetaPages(
        _ count: Int, pageBytes: Int = PageSeals.pageBytes, version: UInt32 = own.version,
        header: Int = Int(own.header_bytes)
    ) throws {
        var bytes = try Data(contentsOf: index)
        var meta = [UInt8](repeating: 0, count: header)
        meta += bytes.dropFirst(Int(Self.own.header_bytes)).prefix(136)
        meta[header + 4] = UInt8(version)
        meta[header + 25] = UInt8(truncatingIfNeeded: pageBytes >> 8)
        meta[header + 26] = UInt8(pageBytes >> 16)
        for page in 0..<count { bytes.replaceSubrange(page * pageBytes..<page * pageBytes + meta.count, with: meta) }
        try bytes.write(to: index)
    }

    @Test("Another page size is no damage, and is rebuilt only if its source is whole", arguments: otherSizes)
    func rebuilt(pageBytes: Int) throws {
        try writeMetaPages(2, pageBytes: pageBytes)
        try expectRebuild(
            "the key-value state has pages of \(pageBytes) bytes, but this machine needs \(PageSeals.pageBytes)")
    }

    @Test("The same holds for the index of another LMDB", arguments: otherFormats)
    func rebuilt(version: UInt32, header: Int, name: String) throws {
        try writeMetaPages(2, version: version, header: header)
        try expectRebuild(
            "the key-value state was written by \(name), but this process has loaded \(LMDBLibrary.loaded)")
    }

    private func expectRebuild(_ reason: String) throws {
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
        #expect(PageSeals.layout(ofIndex: index.path)?.pageBytes == PageSeals.pageBytes)
    }

    @Test("Another size in only one meta page is damage", arguments: otherSizes + [0])
    func damaged(pageBytes: Int) throws {
        try writeMetaPages(1, pageBytes: pageBytes)
        #expect(try KeyValueMachine(in: directory).wasDamaged)
    }

    @Test("Another format in only one meta page is damage")
    func damagedVersion() throws {
        try writeMetaPages(1, version: Self.own.version ^ 2)
        #expect(try KeyValueMachine(in: directory).wasDamaged)
    }

    @Test("An unknown LMDB is refused by name, and the state stays", arguments: [[0, 9, 90], [1, 1, 0], [2, 0, 3]])
    func unknown(version: [Int32]) throws {
        let library = LMDBLibrary(major: version[0], minor: version[1], patch: version[2])
        let message =
            "this process has loaded LMDB \(version[0]).\(version[1]).\(version[2]), whose file format it does not know; install a release of LMDB 0.9 or 1.0"
        #expect(StateInspection(directory: state, mountID: nil, library: library) == .unchecked(message))
        #expect(throws: RaftError(.invalidConfiguration, message)) {
            _ = try KeyValueMachine(
                directory: state, initialMapBytes: 1 << 20, maximumMapBytes: 1 << 30, mountID: nil, library: library)
        }
        #expect(try KeyValueMachine(in: directory).lastApplied?.index == 1)
    }
}
