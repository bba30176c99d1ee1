import Foundation
import RaftActors
import RaftCommandLine
import TestSupport

struct Book: ReplicatedActor {
    static let kind = "book"
    static let messages: [any ActorMessage<Self>.Type] = [Write.self, Lend.self, Burn.self, Cite.self]
    static let queries: [any ActorQuery<Self>.Type] = [Page.self, CanLend.self]
    typealias Effect = String

    var pages: [String] = []
    var ink: Ink?

    mutating func fire(_ reader: String, in context: inout Context) {}

    /// Traps when it is shown, but not in a digest or a snapshot, which may come first.
    struct Ink: Codable {
        func encode(to encoder: any Encoder) throws {
            precondition(Thread.current.name?.hasPrefix("raft-clients") != true)
            _ = encoder.container(keyedBy: CodingKeys.self)
        }
        private enum CodingKeys: CodingKey {}
    }

    struct Write: ActorMessage {
        static let name = "write"
        var text: String
        var times: Int?

        func apply(to book: inout Book) -> Int {
            book.pages.append(String(repeating: text, count: times ?? 1))
            if text == "ink" { book.ink = Ink() }
            return book.pages.count
        }
    }

    struct Lend: ActorMessage {
        static let name = "lend"
        var reader: String

        func apply(to book: inout Book, in context: inout Book.Context) -> String? {
            context.setTimer(reader, at: LeaderTime(sinceEpoch: .seconds(4_102_444_800)))
            context.request(reader)
            return context.caller
        }
    }

    struct Burn: ActorMessage {
        static let name = "burn"
        func apply(to book: inout Book, in context: inout Book.Context) { context.remove() }
    }

    struct Cite: ActorMessage {
        static let name = "cite"
        static let isOpenToClients = false
        var book: String

        func apply(to _: inout Book, in context: inout Book.Context) { context.send(Write(text: "cited"), to: book) }
    }

    struct Page: ActorQuery {
        static let name = "page"
        var number: Int

        func answer(from book: Book) throws -> String {
            guard book.pages.indices.contains(number) else { throw Unexpected("no page \(number)") }
            return book.pages[number]
        }
    }

    struct CanLend: ActorQuery {
        static let name = "lend"
        func answer(from book: Book) -> Bool { !book.pages.isEmpty }
    }
}

struct Shelf: ReplicatedActor {
    static let kind = "shelf"
    static let messages: [any ActorMessage<Self>.Type] = []
}

enum Library: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Shelf.self, Book.self]
    static let groupCount = 4
    static let replicaCount = 1
    static func allows(_ call: ActorCall) -> Bool { call.id != "diary" }
}

/// Hosts of the ``Library`` in this process. Its context file names only the first.
struct LibraryHosts {
    static let patience = Duration.seconds(200)

    let layout: DevLayout
    var audit: String { layout.directory + "/audit" }

    init(in directory: String, count: Int = 1) throws {
        let ip = "127.24.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
        layout = try DevLayout.make(directory, addresses: (1...count).map { "\(ip):2400\($0)" })
        var context = try ClusterContext.load(layout.contextFile)
        context.endpoints.removeLast(count - 1)
        try context.write(layout.contextFile)
    }

    func files(_ name: String) -> TLSFiles {
        let folder = layout.directory + "/certificates"
        return TLSFiles(certificate: "\(folder)/\(name).pem", key: "\(folder)/\(name)-key.pem", ca: "\(folder)/ca.pem")
    }

    func run(
        _ id: Int = 1, data: String? = nil, _ body: @escaping @Sendable (ActorHost<Library>) async throws -> Void
    ) async throws {
        var (options, logger) = (HostOptions(), Logger(label: "test"))
        (options.audit, logger.logLevel) = (id == 1 ? audit : nil, .critical)
        let hosts = Dictionary([1, id].map { (NodeID(UInt64($0)), layout.addresses[$0 - 1]) }) { $1 }
        try await withActorHost(
            Library.self, id: NodeID(UInt64(id)), directory: data ?? layout.data(id), listen: layout.addresses[id - 1],
            tls: files("node-\(id)"), hosts: hosts, bootstrap: id == 1, options: options, logger: logger
        ) { host in
            try await host.untilReady(within: Self.patience)
            try await body(host)
        }
    }
}
