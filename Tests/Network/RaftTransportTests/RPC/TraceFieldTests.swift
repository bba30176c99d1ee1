import Raft
import Testing

@testable import RaftTransport

@Suite("The span in a client's request")
struct TraceFieldTests {
    private static let method = Method(id: 1, name: "test/Put", purpose: .client, roles: [.client])

    /// A span that remembers how it ended.
    private final class Span: CallSpan {
        let context = TraceContext(trace: TraceID(high: 1, low: 2), span: 4)
        let ends = Locked<[String?]>([])
        func end(failure: String?) { ends.withLock { $0.append(failure) } }
    }

    private func caller(_ state: String = "") -> TraceContext {
        TraceContext(trace: TraceID(high: 1, low: 2), span: 3, state: state)
    }

    @Test("It is added to any request, and taken off again")
    func roundTrip() {
        for request in [[], [1 << 3 | 2, 1, 9], [11 << 3, 1]] as [[UInt8]] {
            for state in ["", String(repeating: "x", count: 512)] {
                let caller = caller(state)
                let found = TraceField.split(TraceField.adding(caller, to: request))
                #expect(found?.request == request && found?.span == caller)
            }
            #expect(TraceField.split(request)?.span == nil)
        }
    }

    @Test("A value that ends like the field is left alone")
    func lookalike() {
        let end = TraceField.adding(caller(), to: [])
        #expect(TraceField.split([2 << 3 | 2, UInt8(end.count)] + end)?.span == nil)
    }

    @Test("A handler gets the client's own request and the server's span, which ends with the answer")
    func served() throws {
        let span = Span()
        let caller = caller()
        let callers = Locked<[TraceContext?]>([])
        let requests = Locked<[[UInt8]]>([])
        var table = ServiceTable()
        table.register(Self.method) { call in
            requests.withLock { $0.append(call.request) }
            #expect(!call.isForwarded)
            if call.request == [8, 1] { call.respond([7]) } else { call.fail(RPCStatus(.unavailable, "not now")) }
        }
        let traced = table.traced { _, caller in
            callers.withLock { $0.append(caller) }
            return caller == nil ? nil : span
        }
        let service = DirectService(traced, principal: try Principal(cluster: "test", role: .client, name: "app"))
        let answers = Locked<[Result<[UInt8], RPCStatus>]>([])
        for request in [[8, 1], TraceField.adding(caller, to: [8, 1]), TraceField.adding(caller, to: [])] {
            service.call(Self.method, request, timeout: nil) { answer in answers.withLock { $0.append(answer) } }
        }
        #expect(requests.withLock { $0 } == [[8, 1], [8, 1], []])
        #expect(callers.withLock { $0 } == [nil, caller, caller])
        #expect(answers.withLock { $0.map { try? $0.get() } } == [[7], [7], nil])
        #expect(span.ends.withLock { $0 } == [nil, "not now"])
    }
}
