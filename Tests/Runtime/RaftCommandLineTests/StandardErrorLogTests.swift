import Foundation
import Logging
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
