import Raft
import RaftKeyValue
import Testing

@testable import RaftAdminTool
@testable import RaftCommand

@Suite("Printing log entries")
struct EntryViewTests {
    private static func views(_ add: (inout EntryBatch.Builder) -> Void) -> [EntryView] {
        var builder = EntryBatch.Builder(first: 99, term: 7)
        add(&builder)
        guard let batch = builder.finish() else { return [] }
        return (0..<batch.count).map { EntryView(batch[$0], server: KeyValueData.self) }
    }

    private static func encoded(_ command: KeyValueCommand) -> [UInt8] {
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        return bytes
    }

    @Test("A quota is shown as one")
    func quota() {
        let views = Self.views {
            $0.append(.command, Self.encoded(KeyValueCommand(.setQuota(MemberQuota(member: 2, byteCount: 4096)))))
        }
        #expect(views.map(\.text) == ["set the quota of node 2 to 4096 bytes"])
        #expect(views.allSatisfy { $0.json.text.contains(#""operation":"quota","member":2,"bytes":4096"#) })
    }

    @Test("Each kind of entry is described in words and as JSON")
    func kinds() throws {
        let members = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")])
        let views = Self.views { builder in
            builder.append(.blank, [])
            builder.append(.command, Self.encoded(.put(key: Array("k".utf8), value: [255])))
            builder.append(.command, Self.encoded(.delete(key: Array("k".utf8))))
            builder.append(
                .command,
                Self.encoded(.compareAndSwap(key: Array("k".utf8), expectation: .revision(4), value: [49])))
            builder.append(.configuration, members.encoded)
            builder.append(
                .sessionCommand,
                [12, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0]
                    + Self.encoded(.put(key: [97], value: [49])))
            builder.append(.session, [3, 12, 0, 0, 0, 0, 0, 0, 0])
            builder.append(.command, [1, 2])
            builder.append(.session, [99])
        }
        #expect(
            views.map(\.text).dropLast() == [
                "start of a term", #"put k \xff"#, "delete k", "put k 1 if its revision is 4", "\(members)",
                "session 12, command 3: put a 1", "session 12 ends", #"\x01\x02"#,
            ])
        #expect(views.last?.text.hasPrefix("unreadable: ") == true)
        #expect(
            views[1].json.text
                == #"{"index":100,"term":7,"kind":"command","bytes":\#(views[1].entry.payload.count),"operation":"put","key":"k","valueBase64":"/w=="}"#
        )
        #expect(views[5].json.text.contains(#""session":12,"sequence":3,"operation":"put""#))
        #expect(views[7].json.text.contains(#""bytes":2,"payload":"#))
    }

    @Test("The columns of different entries line up")
    func rows() throws {
        let table = EntryTable(last: LogID(term: 7, index: 1_234_567))
        let view = try #require(Self.views { $0.append(.blank, []) }.first)
        let header = Array(table.header)
        let row = Array(table.row(view))
        let column = try #require(header.indices.first { header[$0...].starts(with: "WHAT") })
        #expect(row[column...].starts(with: "start of a term"))
    }
}
