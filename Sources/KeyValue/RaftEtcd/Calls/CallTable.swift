internal import RaftTransport

/// The gRPC methods that are served, by their paths.
struct CallTable: Sendable {
    typealias Handler = @Sendable (UnaryCall) -> Void
    /// Accepts a stream, and returns the handler of its messages.
    typealias StreamHandler = @Sendable (MessageStream) -> any MessageStreamHandler

    enum Service: Sendable {
        case unary(Handler)
        /// A call with one request and one response, which may take as long as the client waits. Its handler hears when
        /// the client has left.
        case waiting(StreamHandler)
        case stream(StreamHandler)
    }

    final class Entry: Sendable {
        /// Its name is the gRPC path without the first slash.
        let method: Method
        let service: Service
        /// The messages, for clients that send and receive JSON.
        let request: MessageShape
        let response: MessageShape

        init(_ method: Method, _ service: Service, _ request: MessageShape, _ response: MessageShape) {
            self.method = method
            self.service = service
            self.request = request
            self.response = response
        }
    }

    private var entries: [String: Entry] = [:]
    /// The methods by their paths in the JSON gateway, without the prefix for the version.
    private var pages: [String: Entry] = [:]

    subscript(path: String) -> Entry? { entries[path] }
    func entry(page path: String) -> Entry? { pages[path] }

    /// All methods, in the order of their names: for tests that check who may call what.
    var methods: [Method] { entries.values.map(\.method).sorted { $0.name < $1.name } }

    /// - Parameter pages: the method's paths in the JSON gateway.
    mutating func register(
        _ name: String, _ roles: Set<Role>, also: Set<CertificateRole> = [], purpose: Purpose = .client,
        pages paths: [String],
        _ request: MessageShape, _ response: MessageShape, _ service: Service
    ) {
        // The id only has to differ from those of other methods in the metrics.
        let method = Method(id: UInt16(1000 + entries.count), name: name, purpose: purpose, roles: roles, also: also)
        let entry = Entry(method, service, request, response)
        entries["/" + name] = entry
        for path in paths { pages[path] = entry }
    }
}
