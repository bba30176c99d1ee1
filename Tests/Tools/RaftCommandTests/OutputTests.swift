import ArgumentParser
import Foundation
import Logging
import Raft
import RaftClient
import Testing

@testable import RaftAdminTool
@testable import RaftCommand

@Suite("Output")
struct OutputTests {
    @Test("Any JSON parser can read the output")
    func json() throws {
        let nasty = "\"\\/\n\r\t\u{0}\u{1F}\u{7F}ü€\u{1F600}"
        let json = JSON.object([
            .init("a", .string(nasty)), .init("b", .array([.null, .bool(true), .number(.max)])),
            .init("c", .object([])),
        ])
        let parsed = try #require(
            try JSONSerialization.jsonObject(with: Data(json.text.utf8)) as? [String: Any])
        #expect(parsed["a"] as? String == nasty)
        #expect((parsed["b"] as? [Any])?.count == 3)
        #expect(json.text.hasSuffix(#""b":[null,true,18446744073709551615],"c":{}}"#))
    }

    @Test("Bytes are printed as text if possible, or else as base64 under another name")
    func bytes() {
        #expect(JSON.bytes("key", [97]) == .init("key", .string("a")))
        for count in 0...40 {
            let bytes = (0..<count).map { UInt8(255 - $0) }
            #expect(JSON.base64(bytes) == Data(bytes).base64EncodedString())
        }
        #expect(JSON.bytes("key", [0xFF, 0]) == .init("keyBase64", .string("/wA=")))
    }

    @Test("The members of a snapshot are printed with their preferences and the lease window")
    func snapshotMembers() throws {
        var manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: LogID(term: 3, index: 40),
            configuration: try ClusterConfiguration(
                voterSets: [[1]],
                members: [
                    .init(id: 1, address: "a:1", incarnation: Incarnation(rawValue: 10), preference: .preferred),
                    .init(id: 2, address: "b:1", isPromotedWhenReady: true),
                ], leaseWindow: .milliseconds(900)), configurationID: LogID(term: 3, index: 9), bootstrap: 5,
            byteCount: 10, checksum: 6)
        let head = #"{"file":"f","id":"0000000000000005-7","index":40,"term":3,"bytes":10,"members":["#
        #expect(
            SnapshotInspect<KeyValueData>.json("f", .success(manifest)).text == head
                + #"{"id":1,"address":"a:1","voter":true,"incarnation":"000000000000000a","preference":"preferred","promotedWhenReady":false},"#
                + #"{"id":2,"address":"b:1","voter":false,"incarnation":null,"preference":"ordinary","promotedWhenReady":true}"#
                + #"],"leaseMilliseconds":900,"generation":"5"}"#)
        #expect(
            SnapshotInspect<KeyValueData>.table([("f", .success(manifest))]).text(color: false)
                == "THROUGH  BYTES  MEMBERS  FILE\n40@3     10     1, 2     f\n")
        manifest.configuration = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")])
        #expect(
            SnapshotInspect<KeyValueData>.json("f", .success(manifest)).text.hasSuffix(
                #"],"leaseMilliseconds":null,"generation":"5"}"#))
        #expect(
            SnapshotInspect<KeyValueData>.json("f", .failure(RaftError(.corrupt, "bad"))).text
                == #"{"file":"f","damage":"bad"}"#)
    }

    @Test(
        "Failed snapshots are listed beside successful ones, and a reason common to all decides the exit code")
    func triggered() {
        let built = SnapshotSummary(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: LogID(term: 3, index: 40), byteCount: 9)
        let lost = Result<SnapshotSummary, RaftClientError>.failure(RaftClientError(.unavailable, "c: gone"))
        let some: [SnapshotTrigger.Answer] = [("a", .success(built)), ("c", lost)]
        #expect(
            SnapshotTrigger.json(some).text
                == #"[{"endpoint":"a","id":"0000000000000005-7","index":40,"term":3,"bytes":9},{"endpoint":"c","error":"c: gone"}]"#
        )
        #expect(SnapshotTrigger.failure(some) == Failure(.refused, "c: gone"))
        #expect(SnapshotTrigger.failure([("a", .success(built))]) == nil)
        #expect(SnapshotTrigger.failure([("c", lost)]) == Failure(.unavailable, "c: gone"))
        let forbidden = Result<SnapshotSummary, RaftClientError>.failure(RaftClientError(.notAuthorized, "d: no"))
        #expect(SnapshotTrigger.failure([("c", lost), ("d", forbidden)]) == Failure(.refused, "c: gone\nd: no"))
    }

    @Test("Results are printed with every field, and missing ones as null")
    func results() {
        #expect(
            Put.json([97], PutResult(revision: 4, previousRevision: nil)).text
                == #"{"key":"a","revision":4,"previousRevision":null}"#)
        #expect(
            Get.json([97], KeyValue(key: [97], value: [255], revision: 4)).text
                == #"{"key":"a","valueBase64":"/w==","revision":4,"created":4,"version":1,"lease":null}"#)
        #expect(
            Get.json([97], nil).text
                == #"{"key":"a","value":null,"revision":null,"created":null,"version":null,"lease":null}"#)
        #expect(
            Delete.json([97], DeleteResult(revision: nil, previousRevision: nil)).text
                == #"{"key":"a","revision":null,"previousRevision":null}"#)
        #expect(
            CompareAndSwap.json([97], SwapResult(revision: nil, previousRevision: 3)).text
                == #"{"key":"a","swapped":false,"revision":null,"previousRevision":3}"#)
        let entries = [KeyValue(key: [97], value: [49], revision: 4)]
        #expect(
            RangeCommand.json(entries, true).text
                == #"{"entries":[{"key":"a","value":"1","revision":4,"created":4,"version":1,"lease":null}],"more":true}"#
        )
    }

    @Test("Previous values, keys without values and leases are printed as text and as JSON")
    func past() {
        let entry = KeyValue(key: [97], value: [49], revision: 4)
        var change = KeyChange(revision: 7, ordinal: 0, key: [97], entry: nil)
        #expect(Watch.text(.change(change)) == "7 removed a")
        #expect(Watch.text(.change(change), previous: true) == "7 removed a was absent")
        #expect(Watch.json(.change(change), previous: true).text.hasSuffix(#""key":"a","previous":null}"#))
        change.previous = entry
        #expect(Watch.text(.change(change), previous: true) == "7 removed a was 1")
        #expect(!RangeCommand.table([entry], keysOnly: true).text(color: false).contains("VALUE"))
        let status = LeaseStatus(id: 5, milliseconds: 60_000, leftMilliseconds: 30_000, keys: [[97], [98]])
        #expect(LeaseShow.text(status) == "30 s of 60 s left\na\nb\n")
        #expect(
            LeaseShow.json(status).text
                == #"{"lease":5,"milliseconds":60000,"leftMilliseconds":30000,"keys":[{"key":"a"},{"key":"b"}]}"#)
    }

    @Test("Control characters and invalid text are escaped for the terminal")
    func shown() {
        #expect(ByteText.shown(Array("aü€".utf8)) == "aü€")
        #expect(ByteText.shown(Array("a\u{1B}[31m\n\\".utf8)) == #"a\x1b[31m\x0a\\"#)
        #expect(ByteText.shown(Array("\u{202E}".utf8)) == #"\xe2\x80\xae"#)
        #expect(ByteText.shown([97, 0xFF, 0, 0x5C]) == #"a\xff\x00\\"#)
    }

    @Test(
        "An argument keeps its bytes, even if they are not valid text",
        arguments: [
            [], Array("abc".utf8), Array("aü€\u{1F600}".utf8), Array("\u{FFFD}x".utf8), [0xE9], [0xE8],
            [0x6D, 0xE8, 0x72],
            [0xC3], [0xF0, 0x9F, 0x98], [0xC3, 0xA9, 0xC3], [0xED, 0xA0, 0x80], Array("\u{10FEE9}".utf8), [0xFF, 0xFE],
            Array("-5".utf8), Array("-.5".utf8), Array("-".utf8), Array("--5".utf8), Array("-o".utf8),
        ] as [[UInt8]])
    func arguments(_ bytes: [UInt8]) {
        #expect(ByteText.bytes(ofArgument: ByteText.text(ofArgument: bytes)) == bytes)
    }

    @Test("A negative number is a value, and other words with a leading dash are options")
    func negativeNumbers() throws {
        func parse(_ arguments: String...) throws -> Put? {
            try RaftCommand.parseAsRoot(arguments.map { ByteText.text(ofArgument: Array($0.utf8)) }) as? Put
        }
        #expect(
            try parse("put", "balance", "-5", "-o", "json").map { ByteText.bytes(ofArgument: $0.value) } == [45, 53])
        #expect(throws: (any Error).self) { try parse("put", "balance", "-x") }
        #expect(try parse("put", "--", "balance", "-x")?.value == "-x")
    }

    @Test("A message shows invisible characters escaped")
    func legible() {
        let argument = ByteText.text(ofArgument: [0x2D, 0x35, 0xE9])
        #expect(ByteText.legible("\"ca.pem\r\" and \"\(argument)\"\n\tü") == "\"ca.pem\\x0d\" and \"-5\\xe9\"\n\tü")
    }

    @Test("The columns of a table line up, with and without colour")
    func table() {
        var table = Table(["A", "LONGER"])
        table.add([.init("value"), .init("x", .green)])
        #expect(table.text(color: false) == "A      LONGER\nvalue  x\n")
        #expect(
            table.text(color: true)
                == "\u{1B}[1mA\u{1B}[0m      \u{1B}[1mLONGER\u{1B}[0m\nvalue  \u{1B}[32mx\u{1B}[0m\n")
    }

    @Test("Output that cannot be written causes an error with the right exit code, but a closed pipe does not")
    func unwritten() throws {
        let pipe = Pipe()
        signal(SIGPIPE, SIG_IGN)
        #expect(try Console.outPart([120], file: pipe.fileHandleForWriting.fileDescriptor))
        try pipe.fileHandleForReading.close()
        #expect(try !Console.outPart([120], file: pipe.fileHandleForWriting.fileDescriptor))

        try Console.out("x", file: pipe.fileHandleForWriting.fileDescriptor)

        // It is open for reading only and accepts no output, like a full disk. It stays open because another test might
        // get its number.
        let reader = try #require(FileHandle(forReadingAtPath: "/dev/null"))
        defer { withExtendedLifetime(reader) {} }
        let file = reader.fileDescriptor
        #expect(throws: Failure(.refused, "cannot write standard output: bad file descriptor")) {
            try Console.out("x", file: file)
        }
        #expect(throws: Failure(.unwritten, "cannot write standard output: bad file descriptor")) {
            try Console.out("x", orExitWith: .unwritten, file: file)
        }
        try Console.out("", file: file)
    }

    @Test("A log message is always printed on one line")
    func logLine() {
        let line = StandardErrorLog.line(at: Date(timeIntervalSince1970: 0), .notice, "a\nb\u{1B}[0m \\ ü")
        #expect(line == #"1970-01-01T00:00:00.000Z notice a\x0ab\x1b[0m \ ü"#)
    }
}
