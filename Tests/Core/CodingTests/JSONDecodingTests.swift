import Foundation
import Raft
import Testing

@Suite("Values from and to JSON")
struct JSONDecodingTests {
    private struct Parcel: Codable, Equatable {
        enum Speed: Codable, Equatable {
            case slow
            case within(days: UInt8)
        }
        enum Color: String, Codable { case red }
        struct Item: Codable, Equatable { var name: String }

        var count: Int
        var note: String?
        var weight: Double?
        var isPaid: Bool?
        var speed: Speed?
        var color: Color?
        var items: [Item]?
        var prices: [Int: UInt64]?
        var label: Data?
        var code: [UInt8]?
        var delay: Duration?
    }

    private struct Nothing: Codable, Equatable {}

    private func refusal(of json: String, as type: (some Decodable).Type) -> String? {
        #expect(throws: RaftError.self, "\(json)") { try CodedValue.value(type, fromJSON: json) }?.message
    }

    @Test("What is written as JSON is read back as the same value")
    func roundTrip() throws {
        let full = Parcel(
            count: .min, note: "a\"\\\n\u{1B}[2J\u{202E}é😀", weight: -1.5e-7, isPaid: true, speed: .within(days: 2),
            color: .red, items: [.init(name: "tea")], prices: [-1: .max], label: Data([0, 255]), code: [7],
            delay: .milliseconds(1500))
        for parcel in [full, Parcel(count: 0, weight: -.infinity, speed: .slow, items: [], label: Data())] {
            #expect(try CodedValue.value(Parcel.self, fromJSON: CodedValue.json(parcel)) == parcel)
        }
        let typed = #" { "count" : -0, "note": null, "weight": 3, "code": [1, 2] } "#
        #expect(try CodedValue.value(Parcel.self, fromJSON: typed) == Parcel(count: 0, weight: 3, code: [1, 2]))
        #expect(try CodedValue.value(Nothing.self, fromJSON: "{}") == Nothing())
    }

    @Test("An error names the field, and what was expected")
    func wrongValues() {
        for (fields, text) in [
            (#""note":1"#, "note: expected a string, found 1"),
            (#""isPaid":"yes""#, "isPaid: expected true or false, found a string"),
            (#""weight":1e999"#, "weight: expected a number that fits in Double, found 1e999"),
            (#""items":[{"name":"a"},{}]"#, "items.1.name: expected a string, found nothing"),
            (#""items":[{"name":"a","size":1}]"#, "items.0.size: no such field; expected only name"),
            (#""items":{}"#, "items: expected a list for Array<Item>, found an object"),
            (#""speed":"slow""#, #"speed: expected an object for Speed, such as {"slow":{}}, found a string"#),
            (
                #""speed":{"fast":{}}"#,
                "speed: expected an object with one case of Speed; speed.fast: no such field or case"
            ),
            (#""speed":{"within":{"days":256}}"#, "speed.within.days: expected an integer from 0 to 255, found 256"),
            (#""label":"0x1""#, #"label: expected bytes in hexadecimal, such as "0x01ff", found a string"#),
            (#""delay":[0]"#, "delay.1: expected an integer, found nothing"),
            (#""count":2"#, "count: expected this field once, found it twice"),
        ] {
            #expect(refusal(of: #"{"count":1,\#(fields)}"#, as: Parcel.self) == text)
        }
        #expect(refusal(of: "5", as: Nothing.self) == "expected an object for Nothing, found 5")
        #expect(refusal(of: #"[null,{"a":1}]"#, as: [Nothing?].self) == "1.a: no such field; expected no fields")
        #expect(refusal(of: #"{"count":1.5}"#, as: Parcel.self) == "count: expected an integer, found 1.5")
        #expect(refusal(of: #"{"count":1,"color":"blue"}"#, as: Parcel.self)?.hasPrefix("color: ") == true)
        #expect(
            refusal(of: #"{"cuont":1}"#, as: Parcel.self)
                == "count: expected an integer, found nothing; cuont: no such field or case")
        #expect(refusal(of: #"{"\u001b":1}"#, as: Nothing.self) == #"\x1b: no such field; expected no fields"#)
    }

    @Test("Text that is not JSON is refused with the place of its fault")
    func malformed() {
        for json in [
            "", "{", "[1,]", "[,1]", "[1 2]", #"{"a":1,}"#, "{a:1}", #"{"a" 1}"#, "{} {}", "'a'", #""a"#, #""\q""#,
            #""\ud800""#, "\"\n\"", "01", "+1", ".5", "1.", "1.e3", "1e", "-", "nul", "NaN",
        ] {
            #expect(refusal(of: json, as: Nothing.self)?.hasPrefix("this is not JSON: expected ") == true, "\(json)")
        }
        #expect(refusal(of: "[1 2]", as: [Int].self) == "this is not JSON: expected a comma or ] after 3 bytes")
        #expect(refusal(of: String(repeating: "[", count: 100_000), as: [Int].self) == "more than 200 levels")
    }

    private struct Invoice: Codable, Equatable {
        var amount: Decimal?
        var due: Date?
        var grace: Duration?
        var link: URL?
    }

    @Test("Decimal, Duration and URL have a readable form beside their coded one")
    func styles() throws {
        let readable = #"{"amount":12.5,"due":"2027-01-01T01:11:42.050Z","grace":"1h0.5s","link":"https://a.example"}"#
        let coded = """
            {"amount":{"exponent":-1,"isCompact":true,"isNegative":false,"length":1,"mantissa":[125,0,0,0,0,0,0,0]},\
            "due":"2027-01-01T01:11:42.050Z","grace":[195,3384905626637434880],"link":{"relative":"https://a.example"}}
            """
        let typed =
            #"{"amount":1250e-2,"due":"2026-12-31T23:41:42.05-01:30","grace":"60m500ms","link":"https://a.example"}"#
        for json in [readable, coded, typed] {
            let invoice = try CodedValue.value(Invoice.self, fromJSON: json)
            #expect(try CodedValue.json(invoice) == coded)
            #expect(try CodedValue.json(invoice, style: .readable) == readable)
        }
    }

    @Test("A value at a limit or without a readable form is read back all the same")
    func extremeValues() throws {
        let relative = URL(string: "b", relativeTo: URL(string: "https://a.example"))
        for invoice in [
            Invoice(amount: .nan, grace: .zero, link: relative),
            Invoice(amount: .greatestFiniteMagnitude, due: .distantFuture, grace: .seconds(Int64.min)),
            Invoice(amount: 0, grace: .nanoseconds(-1)),
            Invoice(amount: .leastNonzeroMagnitude),
        ] {
            #expect(try CodedValue.value(Invoice.self, fromJSON: CodedValue.json(invoice, style: .readable)) == invoice)
        }
    }

    @Test("A date is always written as text, within the years 1 to 9999 and to the nanosecond")
    func datesAsText() throws {
        let lastOfPython = try CodedValue.value(Date.self, fromJSON: #""9999-12-31T23:59:59.999999Z""#)
        let cases: [(seconds: Double, text: String)] = [
            (Date.distantPast.timeIntervalSinceReferenceDate, "0001-01-01T00:00:00Z"),
            (-.infinity, "0001-01-01T00:00:00Z"),
            (lastOfPython.timeIntervalSinceReferenceDate, "9999-12-31T23:59:59.999999Z"),
            (1e300, "9999-12-31T23:59:59.999999Z"),
            (0.1 + 0.2, "2001-01-01T00:00:00.300000000Z"),
            (-1e-20, "2001-01-01T00:00:00.000000000Z"),
            (.nan, "nan"),
        ]
        for (seconds, text) in cases {
            let date = Date(timeIntervalSinceReferenceDate: seconds)
            #expect(try CodedValue.json(date, style: .readable) == "\"\(text)\"")
        }
        #expect(try CodedValue.json(Date.distantPast) == #""0001-01-01T00:00:00Z""#)
    }

    @Test("A type that passes its coder to a date is read and written like that, and one with a Unix time is not")
    func wrappedDates() throws {
        struct Due: Codable {
            let date: Date
            init(from decoder: any Decoder) throws { date = try Date(from: decoder) }
            func encode(to encoder: any Encoder) throws { try date.encode(to: encoder) }
        }
        struct UnixTime: Codable {
            let date: Date
            init(from decoder: any Decoder) throws { date = Date(timeIntervalSince1970: try Double(from: decoder)) }
            func encode(to encoder: any Encoder) throws { try date.timeIntervalSince1970.encode(to: encoder) }
        }
        let text = #"["2027-01-31T09:30:00Z"]"#
        #expect(refusal(of: "[1801387800]", as: [Due].self)?.contains("expected a time such as") == true)
        #expect(try CodedValue.json(CodedValue.value([Due].self, fromJSON: text)) == text)
        #expect(try CodedValue.json(CodedValue.value([UnixTime].self, fromJSON: "[1801387800]")) == "[1801387800.0]")
        #expect(refusal(of: text, as: [UnixTime].self)?.contains("expected a number") == true)
    }

    @Test("A whole number with a point, a decimal in a string and an offset without a colon are read")
    func usualForms() throws {
        let integers = try CodedValue.value([Int].self, fromJSON: "[2.0, -2.50e1, 1E3, -0.0, 9007199254740993.0]")
        #expect(integers == [2, -25, 1000, 0, 9_007_199_254_740_993])
        let usual = #"{"amount":"12.50","due":"2001-01-01T01:00:07+0100"}"#
        let invoice = Invoice(amount: 12.5, due: Date(timeIntervalSinceReferenceDate: 7))
        #expect(try CodedValue.value(Invoice.self, fromJSON: usual) == invoice)

        #expect(refusal(of: "[2.0,256.0]", as: [UInt8].self) == "1: expected an integer from 0 to 255, found 256.0")
        for json in ["2.0000000000000000001", "1e-1", "1e19", "1e999", #""2""#] {
            #expect(refusal(of: json, as: Int.self)?.hasPrefix("expected an integer") == true)
        }
    }

    @Test("Dates are read as Java and Postgres print them, but no part may be cut short")
    func printedDates() throws {
        let start = "2001-01-01"
        let times: [String: Double] = [
            "T00:01Z": 60, "T01:01+01:00": 60, "T01:01+01:00[Europe/Paris]": 60, "T00:00:01.5Z[UTC]": 1.5,
            " 00:01:00+00": 60, " 00:00:00.25-08": 28_800.25, " 05:31:00+05:30": 60, " 00:00:00-00:53:28": 3208,
        ]
        for (time, seconds) in times {
            let date = try CodedValue.value(Date.self, fromJSON: "\"\(start)\(time)\"")
            #expect(date.timeIntervalSinceReferenceDate == seconds, "\(time)")
        }
        let wrong = [
            "T00Z", "T00:01", "T00:01:Z", "T00:01.5Z", "T00:01+1", "T00:01+01:", "T00:01+010", "T00:01+01:60",
            "T00:01[Europe/Paris]", "T00:01Z[UTC", "T00:01Z[UTC]x",
        ]
        for time in wrong {
            #expect(refusal(of: "\"\(start)\(time)\"", as: Date.self)?.hasPrefix("expected a time") == true, "\(time)")
        }
    }

    @Test("A type that tries several forms gets the one that needs no conversion")
    func alternatives() throws {
        struct Cell: Decodable {
            let form: String

            init(from decoder: any Decoder) throws {
                let box = try decoder.singleValueContainer()
                let types: [any Decodable.Type] = [Int.self, Decimal.self, String.self]
                form = types.first { (try? box.decode($0)) != nil }.map { "\($0)" } ?? ""
            }
        }
        let cells = try CodedValue.value([Cell].self, fromJSON: #"[2, 2.0, "007"]"#)
        #expect(cells.map(\.form) == ["Int", "\(Decimal.self)", "String"])
    }

    @Test("A number is no date")
    func numericDates() {
        let error = #expect(throws: RaftError.self) {
            try CodedValue.value(Invoice.self, fromJSON: #"{"due":1801387800}"#)
        }
        #expect(error?.message == #"due: expected a time such as "2027-01-31T09:30:00Z", found 1801387800"#)
    }

    @Test("A readable form that is wrong, or would be rounded, is refused")
    func wrongReadableValues() {
        let wrong = [
            "amount": [
                "1e200", "1e-200", "1e99999999999", "0." + String(repeating: "7", count: 40), #""1,5""#, #""""#,
            ],
            "due": [#""2027-02-29T00:00:00Z""#, #""2027-01-01T00:00:00""#, #""2027-13-01T00:00:00Z""#, #""""#],
            "grace": [
                "5", #""5""#, #""""#, #""-""#, #""1y""#, #""1s ""#, #""0.0000000001ns""#, #""9999999999999999d""#,
            ],
            "link": [#""""#, "1"],
        ]
        for (name, values) in wrong {
            for value in values {
                #expect(refusal(of: #"{"\#(name)":\#(value)}"#, as: Invoice.self)?.hasPrefix("\(name): ") == true)
            }
        }
    }

    @Test("An error has the path of the field at fault")
    func paths() {
        struct Picky: Decodable, Error {
            init() {}
            init(from decoder: any Decoder) throws { throw Picky() }
        }
        func path(in json: String, as type: (some Decodable).Type) -> [JSONFault.Step]? {
            #expect(throws: RaftError.self) { try CodedValue.value(type, fromJSON: json) }?.jsonFault?.path
        }
        for json in [#"[{"name":1}]"#, "[{}]", #"[{"name":"a","name":"b"}]"#] {
            #expect(path(in: json, as: [Parcel.Item].self) == [.position(0), .field("name")])
        }
        #expect(path(in: #"{"7":{"a.b":1}}"#, as: [Int: Nothing].self) == [.field("7"), .field("a.b")])
        #expect(path(in: #"{"a":[null,1]}"#, as: [String: [Picky?]].self) == [.field("a"), .position(1)])
        #expect(path(in: "[1,", as: [Int].self) == [])
    }

    @Test("A value above the limit is not written")
    func limit() throws {
        #expect(try CodedValue.json("ab", maximumBytes: 4) == #""ab""#)
        for text in ["abc", "abcde"] { #expect(throws: RaftError.self) { try CodedValue.json(text, maximumBytes: 4) } }
    }
}
