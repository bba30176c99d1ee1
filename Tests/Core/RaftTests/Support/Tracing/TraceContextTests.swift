import Testing

@testable import Raft

@Suite("The context of a trace")
struct TraceContextTests {
    static let traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

    @Test("It survives reading and writing, as headers and as one field of a message")
    func roundTrip() throws {
        for state in ["", "congo=t61rcWkgMzE", "a=b c,d=-01"] {
            let context = try #require(TraceContext(traceparent: Self.traceparent, tracestate: state))
            #expect(context.traceparent == Self.traceparent && context.tracestate == state && context.isSampled)
            #expect(TraceContext(text: context.text) == context)
        }
        let made = TraceContext(trace: TraceID(high: 1, low: .max), span: 2)
        #expect(made.traceparent == "00-0000000000000001ffffffffffffffff-0000000000000002-01")
        #expect(TraceContext(traceparent: made.traceparent) == made)
    }

    @Test("The flag says whether the trace is sampled, whatever the other flags are")
    func sampling() throws {
        for (flags, isSampled) in [("00", false), ("01", true), ("02", false), ("03", true), ("ff", true)] {
            let traceparent = Self.traceparent.dropLast(2) + flags
            let context = try #require(TraceContext(traceparent: String(traceparent)))
            #expect(context.isSampled == isSampled && context.traceparent == traceparent)
        }
    }

    @Test("A later version is read as far as it is known, and written as version 00")
    func later() {
        let context = TraceContext(traceparent: "cc" + Self.traceparent.dropFirst(2) + "-what-the-future-brings")
        #expect(context?.traceparent == Self.traceparent)
    }

    @Test(
        "Whatever the standard forbids is no context",
        arguments: [
            "", "00", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-0",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-more",
            "cc-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01.more",
            "ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
            "00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01",
            "00-00000000000000000000000000000000-b7ad6b7169203331-01",
            "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01",
            "00_0af7651916cd43dd8448eb211c80319c_b7ad6b7169203331_01",
        ])
    func invalid(_ traceparent: String) {
        #expect(TraceContext(traceparent: traceparent) == nil)
    }

    @Test("A state that is too long or not printable is dropped, and the rest stays")
    func state() {
        let longest = String(repeating: "x", count: 512)
        #expect(TraceContext(traceparent: Self.traceparent, tracestate: longest)?.tracestate == longest)
        for state in [longest + "x", "a=\u{1}", "a=ä"] {
            let context = TraceContext(traceparent: Self.traceparent, tracestate: state)
            #expect(context?.tracestate == "" && context?.traceparent == Self.traceparent)
        }
    }
}
