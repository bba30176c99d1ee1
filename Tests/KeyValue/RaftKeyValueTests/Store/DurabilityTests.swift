import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The key-value state on disk")
struct DurabilityTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    /// Copies the files as they are now. This is what remains when the process dies: everything written, synced or not.
    private func copyState(_ from: String = "state", to: String) throws {
        try FileManager.default.copyItem(atPath: directory.file(from), toPath: directory.file(to))
    }

    private func mark(_ name: String = "state") throws -> String {
        try String(contentsOfFile: directory.file(name) + "/index.mark", encoding: .utf8)
    }

    @Test("After a clean shutdown the state is there again, even after a reboot")
    func cleanEnd() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, term: 3, [.put("a", "1")])
        try machine.close()
        #expect(try mark().contains("clean"))

        let again = try KeyValueMachine(in: directory, mountID: "another start")
        #expect(again.lastApplied == LogID(term: 3, index: 1))
        #expect(try again.value("a") == "1")
        #expect(again.discardReason == nil)
    }

    @Test(
        "A damaged state is discarded with a reason and rebuilt, because it is only a cache of the log",
        arguments: ["flip", "cut", "text"])
    func damaged(_ kind: String) throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1")])
        try machine.close()
        let url = URL(fileURLWithPath: directory.file("state") + "/index.mdb")
        var bytes = try Data(contentsOf: url)
        switch kind {
        case "flip": for offset in 16..<32 { bytes[offset] ^= 0xFF }
        case "cut": bytes = bytes.prefix(100)
        default: bytes = Data("this is no state".utf8)
        }
        try bytes.write(to: url)
        let again = try KeyValueMachine(in: directory)
        #expect(again.lastApplied == nil)
        #expect(again.discardReason?.hasPrefix("the key-value state cannot be read") == true)
        try again.run(from: 1, [.put("a", "2")])
        #expect(try again.value("a") == "2")
    }

    @Test("If only the process died, the state is there again up to the last batch")
    func processDeath() throws {
        let machine = try KeyValueMachine(in: directory)
        for index in UInt64(1)...50 { try machine.run(from: index, [.put("key\(index % 7)", "\(index)")]) }
        try copyState(to: "copy")

        let again = try KeyValueMachine(in: directory, "copy")
        #expect(again.lastApplied == LogID(term: 1, index: 50))
        #expect(try again.dump() == machine.dump())
        #expect(again.discardReason == nil)
    }

    @Test("A state with a failed write is discarded at the next start, even if it is readable")
    func lostChange() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1")])
        CleanShutdownMarker(directory: directory.file("state"), mountID: KeyValueMachine.boot).remove()
        machine.abandon()
        let again = try KeyValueMachine(in: directory)
        #expect(again.lastApplied == nil)
        #expect(again.discardReason != nil)
    }

    @Test("After a power failure the state is discarded and the whole log is applied again")
    func machineDeath() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1"), .put("b", "2")])
        try copyState(to: "copy")

        let again = try KeyValueMachine(in: directory, "copy", mountID: "another start")
        #expect(again.lastApplied == nil)
        #expect(again.discardReason != nil)
        #expect(try again.dump() == [])
        try again.run(from: 1, [.put("a", "1"), .put("b", "2")])
        #expect(try again.dump() == machine.dump())
    }

    @Test("After two starts without a clean shutdown the state is rebuilt, and trusted again after a clean one")
    func unendedStarts() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1")])
        machine.abandon()
        for _ in 0..<3 {
            let second = try KeyValueMachine(in: directory)
            #expect(second.lastApplied == LogID(term: 1, index: 1))
            try second.close()
            try KeyValueMachine(in: directory).abandon()
        }
        try KeyValueMachine(in: directory).abandon()
        let fourth = try KeyValueMachine(in: directory)
        #expect(fourth.lastApplied == nil)
        #expect(fourth.discardReason?.contains("the last 2 starts") == true)
        try fourth.run(from: 1, [.put("a", "1")])
        fourth.abandon()
        #expect(try KeyValueMachine(in: directory).lastApplied == LogID(term: 1, index: 1))
    }

    @Test(
        "The state of a released version stays until this one is built, and makes an earlier one of this version void")
    func olderState() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1")])
        try machine.close()
        let older = ["data.mdb", "lock.mdb", "mark"].map { directory.file("state/" + $0) }
        for path in older { try Data("older".utf8).write(to: URL(fileURLWithPath: path)) }
        try KeyValueMachine(in: directory).close()
        #expect(older.allSatisfy(FileManager.default.fileExists))
        let again = try KeyValueMachine(in: directory)
        #expect(again.lastApplied == nil && again.discardReason?.contains("older version") == true)
        try again.run(from: 1, [.put("a", "2")])
        #expect(!older.contains(where: FileManager.default.fileExists))
    }

    @Test("Crashes cause no rebuild if the state has worked and was checked in between")
    func crashesFarApart() throws {
        for index in UInt64(1)...4 {
            let machine = try KeyValueMachine(in: directory)
            #expect(machine.discardReason == nil)
            try machine.run(from: index, [.put("a", "1")])
            for _ in 0..<30 { try machine.maintain() }
            machine.abandon()
        }
    }

    @Test("A state that cannot be rebuilt is never deleted, and is used if it is only suspected")
    func withoutSource() throws {
        func open(mountID: String) throws -> KeyValueMachine {
            try KeyValueMachine(
                directory: directory.file("state"), initialMapBytes: 1 << 20, maximumMapBytes: 1 << 30, mountID: mountID
            ) { throw RaftError(.corrupt, $0) }
        }
        for index in UInt64(1)...4 {
            let machine = try open(mountID: "first")
            try machine.run(from: index, [.put("key\(index)", "1")])
            #expect(throws: RaftError.self) { try machine.discard(ifAbove: .zero) { throw RaftError(.corrupt, $0) } }
            machine.abandon()
        }
        #expect(throws: RaftError.self) { try open(mountID: "second") }
        #expect(try KeyValueMachine.applied(in: directory.file("state")) == nil)
        #expect(try open(mountID: "first").dump().count == 4)
    }

    @Test("Records of a write that the end of the process has interrupted are ignored")
    func interruptedWrite() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1")])
        machine.abandon()
        let url = URL(fileURLWithPath: directory.file("state/1.records"))
        try (Data(contentsOf: url) + Data("half a record".utf8)).write(to: url)
        try Data("a new file".utf8).write(to: URL(fileURLWithPath: directory.file("state/9.records")))
        let again = try KeyValueMachine(in: directory)
        try again.run(from: 2, [.put("b", "2")])
        try again.verify()
        #expect(try again.dump().count == 2)
        #expect(!FileManager.default.fileExists(atPath: directory.file("state/9.records")))
    }

    @Test("The marker file is overwritten in place and never grows, so it can be written on a full disk")
    func markStays() throws {
        func look() throws -> [Int?] {
            let attributes = try FileManager.default.attributesOfItem(atPath: directory.file("state") + "/index.mark")
            return [attributes[.systemFileNumber] as? Int, attributes[.size] as? Int]
        }
        let machine = try KeyValueMachine(in: directory)
        let first = try look()
        try machine.close()
        #expect(try look() == first)
        try KeyValueMachine(in: directory).abandon()
        #expect(try look() == first)
    }

    @Test("If the boot cannot be identified, only a cleanly closed state is trusted")
    func unknownStart() throws {
        let machine = try KeyValueMachine(in: directory, mountID: nil)
        try machine.run(from: 1, [.put("a", "1")])
        try copyState(to: "open")
        try machine.close()
        #expect(try KeyValueMachine(in: directory, "open", mountID: nil).lastApplied == nil)
        #expect(try KeyValueMachine(in: directory, mountID: nil).lastApplied == LogID(term: 1, index: 1))
    }

    @Test("The clean marker is removed before the first write")
    func markRemoved() throws {
        try KeyValueMachine(in: directory).close()
        let again = try KeyValueMachine(in: directory)
        #expect(try mark().contains("open \(KeyValueMachine.boot)"))
        try again.run(from: 1, [.put("a", "1")])
        try copyState(to: "copy")
        #expect(try KeyValueMachine(in: directory, "copy", mountID: "another start").lastApplied == nil)
    }

    @Test(
        "A marker that is missing, truncated or in another format is not trusted",
        arguments: [nil, "", "raft-key-value", "raft-key-value 0 clean x\n", "raft-key-value 1 tidy x\n", "\u{0}"])
    func badMark(_ text: String?) throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1")])
        try machine.close()
        if let text {
            try text.write(toFile: directory.file("state") + "/index.mark", atomically: true, encoding: .utf8)
        } else {
            try FileManager.default.removeItem(atPath: directory.file("state") + "/index.mark")
        }
        let again = try KeyValueMachine(in: directory)
        #expect(again.lastApplied == nil)
        #expect(try again.dump() == [])
    }

    @Test("A state with entries beyond the end of the log is discarded, and any other is kept")
    func aboveTheLog() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, term: 2, [.put("a", "1"), .put("a", "2")])
        try machine.discard(ifAbove: LogID(term: 2, index: 2))
        #expect(machine.lastApplied == LogID(term: 2, index: 2))
        try machine.discard(ifAbove: LogID(term: 2, index: 1))
        #expect(machine.lastApplied == nil)
        #expect(machine.discardReason == "the key-value state includes entry 2@2, but the log ends at 1@2")
        try machine.run(from: 1, term: 3, [.put("a", "3")])
        #expect(try machine.value("a") == "3")
    }

    @Test("A state from a later term than the end of the log is discarded")
    func olderTerm() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, term: 5, [.put("a", "1")])
        try machine.discard(ifAbove: LogID(term: 4, index: 9))
        #expect(machine.lastApplied == nil)
    }

    @Test("If the map becomes full during a batch it grows, and each command is still applied once")
    func growth() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 1)
        let value = [UInt8](repeating: 9, count: 1000)
        let padding = [UInt8](repeating: 0, count: 500)
        var outputs: [KeyValueOutput] = []
        for round in 0..<4 {
            outputs += try machine.run(
                from: UInt64(round * 50 + 1),
                (0..<50).map { .put(key: [UInt8($0), UInt8(round)] + padding, value: value) })
            #expect(try machine.get([0, UInt8(round)] + padding)?.value == value)
        }
        #expect(outputs == (1...200).map { .done(revision: $0, previous: nil) })
        #expect(try machine.dump().count == 200)
        try machine.verify()
        try copyState(to: "copy")
        #expect(try KeyValueMachine(in: directory, "copy", mapBytes: 1).dump().count == 200)
    }

    @Test("At its size limit the state refuses writes with the limit, and keeps its contents")
    func growthLimit() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 1 << 20, maximumMapBytes: 2 << 20)
        try machine.run(from: 1, [.put("a", "1")])
        let error = #expect(throws: RaftError.self) {
            try machine.run(from: 2, [.put(key: [1], value: [UInt8](repeating: 1, count: 3 << 20))])
        }
        #expect(error?.code == .storage)
        #expect(error?.message.contains("its limit is 2097152") == true)
        #expect(try machine.value("a") == "1")
        #expect(machine.lastApplied == LogID(term: 1, index: 1))
    }

    @Test("A closed state refuses every call, and closing it again does nothing")
    func closed() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.close()
        try machine.close()
        let error = #expect(throws: RaftError.self) { try machine.run(from: 1, [.put("a", "1")]) }
        #expect(error?.code == .stopped)
        #expect(throws: RaftError.self) { try machine.get([1]) }
    }

    @Test("A directory that cannot be created is named in the error")
    func noDirectory() throws {
        let error = #expect(throws: RaftError.self) { try KeyValueMachine(directory: directory.file("a/b")) }
        #expect(error?.message == "cannot make directory \(directory.file("a/b")): No such file or directory")
    }

    @Test("Only the owner can read the state")
    func modes() throws {
        _ = try KeyValueMachine(in: directory)
        for (name, mode) in [("", 0o700), ("/index.mdb", 0o600), ("/index.mark", 0o600)] {
            let attributes = try FileManager.default.attributesOfItem(atPath: directory.file("state") + name)
            #expect(attributes[.posixPermissions] as? Int == mode)
        }
    }
}
