import Foundation
import RaftKeyValueModel
import Testing

@testable import RaftCommand

@Suite("Keys as lines of text")
struct KeyLinesTests {
    @Test("Importing an exported key restores it, whatever bytes it contains")
    func roundTrip() throws {
        for (key, value) in [([97], [49]), ([0, 255, 10], []), ([34, 92], Array(0...255))] as [([UInt8], [UInt8])] {
            let text = KeyLines.text(KeyValue(key: key, value: value, revision: 4))
            let line = Array(text.utf8)
            #expect(line.last == 10 && !line.dropLast().contains(10))
            let parsed = try #require(try KeyLines.parse(line.dropLast(), number: 1))
            #expect(parsed.key == key && parsed.value == value)
        }
        #expect(
            KeyLines.text(KeyValue(key: [97], value: [49], revision: 4)) == #"{"key":"YQ==","value":"MQ=="}"# + "\n")
    }

    @Test("Keys exported by etcd are accepted and their extra fields ignored; other lines are refused by number")
    func foreign() throws {
        let etcd = #"{"key":"YQ==","create_revision":2,"mod_revision":9,"version":3,"value":"MQ==","lease":7587}"#
        let parsed = try #require(try KeyLines.parse(Array(etcd.utf8)[...], number: 1))
        #expect(parsed.key == [97] && parsed.value == [49])
        let empty = try #require(try KeyLines.parse(Array(#"{"key":"YQ=="}"#.utf8)[...], number: 1))
        #expect(empty.value == [])
        #expect(try KeyLines.parse(Array(" \r".utf8)[...], number: 1) == nil)
        for bad in ["a 1", "{}", #"{"key":"Y!"}"#, #"{"key":5,"value":"MQ=="}"#] {
            let failure = #expect(throws: Failure.self) { _ = try KeyLines.parse(Array(bad.utf8)[...], number: 7) }
            #expect(failure?.message.contains("line 7 ") == true)
        }
    }

    @Test("A line with a misspelt field is refused, because it would empty its key; a lease is noticed")
    func fields() throws {
        func parse(_ text: String) throws(Failure) -> KeyLines.Line? { try KeyLines.parse(text.utf8, number: 3) }
        let failure = #expect(throws: Failure.self) { try parse(#"{"key":"YQ==","Value":"MQ=="}"#) }
        #expect(failure?.message.contains(#"it has the field "Value""#) == true)
        for (lease, hasLease) in [("7587", true), (#""7587""#, true), ("7.587e18", true), ("0", false)] {
            #expect(try parse(#"{"key":"YQ==","lease":\#(lease)}"#)?.hasLease == hasLease)
        }
    }

    @Test("A line with a lease is refused unless it can keep that lease")
    func refusedLeases() throws {
        func isRefused(_ lease: String, keepsLeases: Bool) throws -> Bool {
            let line = try #require(try KeyLines.parse(#"{"key":"YQ==","lease":\#(lease)}"#.utf8, number: 1))
            return LineImport.refusal(of: line, keepsLeases: keepsLeases) != nil
        }
        #expect(try isRefused("7", keepsLeases: false))
        #expect(try !isRefused("7", keepsLeases: true))
        for keepsLeases in [false, true] {
            #expect(try isRefused(#""694d7a""#, keepsLeases: keepsLeases))
            for none in ["0", #""0""#, "null"] { #expect(try !isRefused(none, keepsLeases: keepsLeases)) }
        }
    }

    @Test("The id of a lease survives a line exactly", arguments: [1, 0x4000_0000_0000_0001, .max] as [UInt64])
    func leases(id: UInt64) throws {
        let text = KeyLines.text(KeyValue(key: [97], value: [], revision: 4, lease: id))
        #expect(try KeyLines.parse(text.utf8, number: 1)?.lease == id)
    }

    @Test(
        "Lines are the same in UTF-8 and UTF-16, also if a character has the byte of a line feed",
        arguments: [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian])
    func encodings(encoding: String.Encoding) throws {
        let expected = ["ä😀\r", "", "\u{10A}\u{A05}\u{100}\u{A05}", String(repeating: "😀x", count: 40_000), "last"]
        let saved = try #require(("\u{FEFF}" + expected.joined(separator: "\n")).data(using: encoding))
        let pipe = Pipe()
        DispatchQueue.global().async {
            for piece in [saved.prefix(1), saved.dropFirst()] { pipe.fileHandleForWriting.write(piece) }
            try? pipe.fileHandleForWriting.close()
        }
        var reader = LineReader(file: pipe.fileHandleForReading.fileDescriptor)
        var lines: [[UInt8]] = []
        while let line = try reader.next() { lines.append(line) }
        #expect(lines == expected.map { Array($0.utf8) })
    }

    @Test("Puts are grouped into batches that a server accepts, and a repeated key goes into the next batch")
    func batches() {
        var batches = PutBatches()
        var done: [[KeyValueTransaction.Operation]] = []
        for number in 0..<300 {
            if let full = batches.add([UInt8(number / 256), UInt8(number % 256)], [1]) { done.append(full) }
        }
        #expect(done.map(\.count) == [128, 128])
        if let full = batches.add([1, 0], [2]) { done.append(full) }
        #expect(done.last?.count == 44 && batches.batch == [.put(key: [1, 0], value: [2])])
        let large = [UInt8](repeating: 1, count: 700_000)
        #expect(batches.add([9], large) == nil)
        #expect(batches.add([10], large)?.count == 2)
        #expect(batches.take().count == 1 && batches.take().isEmpty)
    }

    @Test("Lines are read one by one, however they arrive, even without a final line end")
    func lines() throws {
        let pipe = Pipe()
        let long = String(repeating: "x", count: 200_000)
        let text = "a\n\n\(long)\nlast"
        DispatchQueue.global().async {
            pipe.fileHandleForWriting.write(Data(text.utf8))
            try? pipe.fileHandleForWriting.close()
        }
        var reader = LineReader(file: pipe.fileHandleForReading.fileDescriptor)
        var lines: [String] = []
        while let line = try reader.next() { lines.append(String(decoding: line, as: UTF8.self)) }
        #expect(lines == ["a", "", long, "last"])
    }
    @Test("A line that is too long for a key and value is refused before it fills the memory")
    func endless() throws {
        let zeros = try #require(FileHandle(forReadingAtPath: "/dev/zero"))
        var reader = LineReader(file: zeros.fileDescriptor, maximumBytes: 100_000)
        let failure = #expect(throws: Failure.self) { _ = try reader.next() }
        #expect(
            failure?.message == "a line of standard input has more than 100000 bytes, too many for a key and its value")
    }

    @Test("The rounded id of a living lease is refused, and does not count as ended")
    func roundedLease() {
        let (exact, rounded): (UInt64, UInt64) = (742_991_645_679_668_741, 742_991_645_679_668_700)
        #expect(LineImport.mayBeRounded(rounded) && !LineImport.mayBeRounded(exact))
        #expect(throws: Failure.self) { try LineImport.check(rounded, isNoneOf: [7, exact]) }
        #expect(throws: Never.self) { try LineImport.check(rounded, isNoneOf: [7]) }
    }
}
