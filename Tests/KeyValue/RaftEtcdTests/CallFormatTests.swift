import NIOCore
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("The formats of gRPC")
struct CallFormatTests {
    /// The messages in a body that arrives in pieces, and whether it was refused.
    private func read(_ body: [UInt8], pieces size: Int, maximumBytes: Int = 100) -> (
        messages: [[UInt8]], isRefused: Bool
    ) {
        var reader = MessageReader(maximumBytes: maximumBytes)
        var messages: [[UInt8]] = []
        do {
            for start in stride(from: 0, to: body.count, by: size) {
                var piece = ByteBuffer(bytes: body[start..<min(start + size, body.count)])
                reader.append(&piece)
                while let message = try reader.next() { messages.append(message) }
            }
            return (messages, false)
        } catch { return (messages, true) }
    }

    @Test("A body gives the same messages however it is cut", arguments: [1, 3, 7, 100])
    func pieces(_ size: Int) {
        let body: [UInt8] = [0, 0, 0, 0, 2, 8, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 7, 0, 0]
        #expect(read(body, pieces: size).messages == [[8, 9], [], [7]])
    }

    @Test("A message above the limit is refused before it has arrived, and so is a compressed one")
    func refused() {
        #expect(read([0, 0, 0, 0, 101], pieces: 5).isRefused)
        #expect(!read([0, 0, 0, 0, 100], pieces: 5).isRefused)
        #expect(read([1, 0, 0, 0, 1, 5], pieces: 6).isRefused)
    }

    @Test("A timeout has up to eight digits and a unit")
    func timeouts() {
        #expect(CallHeaders.timeout("250m") == .milliseconds(250))
        #expect(CallHeaders.timeout("2H") == .seconds(7200))
        #expect(CallHeaders.timeout("99999999n") == .nanoseconds(99_999_999))
        for text in ["", "m", "5", "5x", "-5S", "123456789S", "1.5S", "5 S"] {
            #expect(CallHeaders.timeout(text) == nil)
        }
    }

    @Test("Only what is not printable ASCII is encoded in a status message")
    func percent() {
        #expect(PercentEncoding.encode("etcdserver: no leader") == "etcdserver: no leader")
        #expect(PercentEncoding.encode("100 % é\n") == "100 %25 %C3%A9%0A")
    }

    @Test("A gRPC call is told from other requests by its content type")
    func kinds() {
        var headers = CallHeaders()
        #expect(!headers.isCall)
        headers.add("content-type", "application/grpc+proto")
        #expect(headers.isCall)
        headers.add("content-type", "application/json")
        headers.add("hasleader", "true")
        #expect(!headers.isCall && headers.requiresLeader)
    }
}
