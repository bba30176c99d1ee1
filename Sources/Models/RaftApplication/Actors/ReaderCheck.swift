internal import Raft

/// A message or a reply in an entry, which every replica has to decode.
struct MessagePart {
    /// Its name in a `ReleaseOutline`.
    let subject: String
    /// Nil for a message that only has to be listed.
    let value: () -> ArraySlice<UInt8>?
}

/// Applies the `ReaderRules` for one replica: to the messages of clients, to forwarded ones, and to those between actors.
final class ReaderCheck<Machine: ReplicatedApplication>: Sendable {
    typealias Node = RaftNode<HostedApplication<Machine>>

    private struct Owner: Sendable {
        weak var node: Node?
    }

    private let readers: MessageReaders
    private let actors: ActorHooks<Machine>
    /// The node is made later, because its settings hold this check.
    private let owner = Locked(Owner())

    /// Nil without actors, and where nothing is known about other releases.
    init?(_ settings: Configuration) {
        guard let readers = settings.messageReaders, let actors = Machine.actorHooks else { return nil }
        self.readers = readers
        self.actors = actors
    }

    func attach(to node: Node) { owner.withLock { $0.node = node } }

    /// For a command that another member has forwarded.
    func refusal(of command: Machine.Command) -> RaftError? {
        owner.withLock { $0.node }.flatMap { refusal(of: command, at: $0) }
    }

    /// Why a client's message must not be logged yet; nil if it may.
    func refusal(of command: Machine.Command, at node: Node) -> RaftError? {
        refusal(at: node) { [actors.part(command)] }
    }

    /// Why a message between actors must not be logged yet; nil if it may.
    func refusal(of message: AddressedMessage, at node: Node) -> RaftError? {
        refusal(at: node) { actors.parts(message) }
    }

    /// Why a message that this release cannot decode has to wait; nil if no host can decode it.
    func refusal(ofUndecodable message: AddressedMessage, because reason: String, at node: Node) -> RaftError? {
        let rules = readers.rules
        let version = node.withStatus { $0.applicationVersion }
        return actors.parts(message).lazy.compactMap {
            rules.refusal(ofUndecodable: $0.subject, version: version, because: reason)
        }.first
    }

    private func refusal(at node: Node, of parts: () -> [MessagePart]) -> RaftError? {
        guard readers.dependsOnHosts || node.traps?.isVersionInForce != true else { return nil }
        let rules = readers.rules
        let group = node.withStatus { ReaderRules.Group(version: $0.applicationVersion, hasLeader: $0.leader != nil) }
        for part in parts() {
            guard let obstacle = rules.obstacle(to: part.subject, in: group, value: part.value) else { continue }
            switch obstacle.reader {
            case .before(let version):
                // The version has risen just now, which may leave another obstacle.
                return node.refusal(ofVersion: version) ?? refusal(at: node, of: parts)
            case .host(let host):
                return RaftError(
                    .unsupportedByMembers,
                    "host \(host) runs a release that cannot decode \(obstacle.part); give all hosts the same release, or retire that host if it is lost"
                )
            case .unanswered(let host):
                return RaftError(
                    .unavailable, "host \(host) has not said yet whether it can decode \(obstacle.part); try again soon"
                )
            }
        }
        return nil
    }
}

extension ActorGroup {
    static func part(of command: Command) -> MessagePart {
        MessagePart(subject: ReleaseOutline.subject(ofMessage: command.handler.name, to: command.kind.name)) {
            command.message.stableBytes[...]
        }
    }

    static func parts(of message: AddressedMessage) -> [MessagePart] {
        let subject = ReleaseOutline.subject(ofMessage: message.name, to: message.receiver.kind)
        switch message.purpose {
        case .returned: return []
        case .message: return [MessagePart(subject: subject) { message.body }]
        case .reply:
            let listed = MessagePart(subject: subject) { nil }
            let handler = try? ActorCatalog.of(Service.self).kind(named: message.receiver.kind).handler(
                named: message.name)
            guard let request = (handler?.type as? any ActorReply.Type)?.requestSubject else { return [listed] }
            return [
                listed, MessagePart(subject: request) { message.body },
                MessagePart(subject: ReleaseOutline.subject(ofReplyTo: request)) { message.note },
            ]
        }
    }
}

extension ActorReply {
    fileprivate static var requestSubject: String {
        ReleaseOutline.subject(ofMessage: Request.name, to: Request.Target.kind)
    }
}
