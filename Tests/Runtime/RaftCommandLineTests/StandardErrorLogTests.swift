import Foundation
import Logging
import Raft
import Testing

@testable import RaftCommandLine

@Suite("The lines of the log")
struct StandardErrorLogTests {
    @Test("A line of JSON stays one line, and metadata cannot replace its fields")
    func json() {
        let event = LogEvent(
            level: .warning, message: "a\n\"b\"\u{1B}", metadata: ["level": "7"], source: "", file: "", function: "",
            line: 1)
        let line = StandardErrorLog(label: "raft").line(of: event, at: Date(timeIntervalSince1970: 0), as: .json)
        let front = #"{"time":"1970-01-01T00:00:00.000Z","level":"warning","label":"raft","#
        #expect(line == front + #""message":"a\n\"b\"\u001b","metadata":{"level":"7"}}"#)
        #expect(Console.printable(line, color: false) == Array(line.utf8))
    }

    private func event(_ level: Logger.Level, _ message: String, _ metadata: Logger.Metadata? = nil) -> LogEvent {
        LogEvent(level: level, message: "\(message)", metadata: metadata, source: "", file: "", function: "", line: 1)
    }

    @Test("A line has the metadata of its logger's provider, unless it has its own")
    func provider() {
        var log = StandardErrorLog(label: "shop")
        log.metadataProvider = Logger.MetadataProvider { ["order": "17", "user": "ann"] }
        #expect(log.line(of: event(.info, "a", ["user": "bo"]), at: .now, as: .text).hasSuffix("a order=17 user=bo"))
    }

    @Test("In the journal a line has its priority, and is too short to be broken in two")
    func journal() throws {
        let log = StandardErrorLog(label: "shop")
        #expect(log.journalEntry(of: event(.warning, "a"), at: .now, as: .text).starts(with: "<4>".utf8))
        let long = String(repeating: "ü\u{1}", count: 30_000)
        let entry = log.journalEntry(of: event(.error, long, ["item": "\(long)"]), at: .now, as: .json)
        #expect(entry.starts(with: "<3>".utf8) && entry.count < 48 << 10)
        let fields = try JSONSerialization.jsonObject(with: Data(entry.dropFirst(3))) as? [String: Any]
        #expect((fields?["message"] as? String)?.hasSuffix("…") == true)
        #expect(Console.lastLogLine(long, inJournal: true).count < 48 << 10)
    }

    @Test("Only the stream that systemd has named is the journal")
    func journalStream() {
        var status = stat()
        #expect(fstat(2, &status) == 0)
        #expect(Journal.isStream(2, named: "\(status.st_dev):\(status.st_ino)"))
        #expect(!Journal.isStream(2, named: "\(status.st_dev):\(status.st_ino + 1)"))
        #expect(!Journal.isStream(2, named: nil))
    }

    @Test("The error that ends a process is one line", arguments: ["\n", "\r", "\r\n", "\u{85}", "\u{2028}"])
    func lastLine(end: String) {
        #expect(Console.lastLogLine("tea\(end)<0>b", inJournal: false) == Array("tea; <0>b\n".utf8))
        #expect(Console.lastLogLine("tea\(end)<0>b", inJournal: true) == Array("<2>tea; <0>b\n".utf8))
    }

    @Test("An error of the library is one line in any log")
    func description() {
        #expect("\(RaftError(.stateMachine, "no tea\nforged"))" == #"no tea\x0aforged"#)
    }

    @Test("A line keeps its error, as text and as JSON")
    func error() {
        enum Payment: Error { case declined }
        let event = LogEvent(
            level: .error, message: "no charge", error: Payment.declined, metadata: nil, source: "", file: "",
            function: "", line: 1)
        let log = StandardErrorLog(label: "shop")
        #expect(log.line(of: event, at: .now, as: .text).contains("no charge error.message=declined error.type="))
        #expect(log.line(of: event, at: .now, as: .json).contains(#""error.message":"declined","error.type":"#))
    }
}
