internal import Raft
package import RaftKeyValueModel

/// The commands that only a server proposes. They travel in an ``RaftKeyValueModel/Enclosure``.
package enum ServerCommand: Hashable, Sendable {
    /// Another command with its caller. The output is a ``CommandReply``.
    case request(Caller, KeyValueCommand)
    case changeAccess(AccessChange)
    /// Continues with this revision unless the state is there already, and deletes the history before it.
    case raiseRevision(UInt64)
    case checkpointLeases(LeaseCheckpoint)
    /// Stands for a command of a session that a node has refused, so that all attempts of it get one answer.
    case refuse(String)

    /// The first version of the commands that has these.
    package static let version: UInt32 = 3
    /// The highest revision to continue with. Readers of JSON are exact up to twice as much.
    package static let maximumRevision: UInt64 = 1 << 52

    fileprivate var requiredVersion: UInt32 {
        switch self {
        case .request(_, .transaction(let inner)): inner.enclosure?.version ?? Self.version
        case .refuse, .changeAccess(.setLimits), .changeAccess(.addRoleWithAnyName): KeyValueCommand.versionOfTenants
        case .checkpointLeases: LeaseCheckpoint.version
        default: Self.version
        }
    }
}

/// On whose behalf a command is applied.
package enum Caller: Hashable, Sendable {
    /// A client of a node that knows of no permissions. Its commands are refused if there are some.
    case unnamed
    /// A member or an administrator, to whom the permissions do not apply.
    case member
    case user(String)

    fileprivate var bytes: [UInt8] {
        switch self {
        case .unnamed: []
        // No name has a slash.
        case .member: [UInt8(ascii: "/")]
        case .user(let name): Array(name.utf8)
        }
    }

    fileprivate init(_ bytes: some Collection<UInt8>) {
        if bytes.isEmpty {
            self = .unnamed
        } else {
            self = bytes.elementsEqual("/".utf8) ? .member : .user(String(decoding: bytes, as: UTF8.self))
        }
    }
}

/// The output of a ``ServerCommand/request(_:_:)``.
package struct CommandReply: Hashable, Sendable {
    /// A session returns its stored reply to whoever knows its numbers, so the server checks whose it is.
    package let caller: Caller
    /// The revision of the log entry.
    package let entry: UInt64
    /// The revision of the last change of a key, before and after the command.
    package let before, after: UInt64
    package let output: KeyValueOutput
}

extension KeyValueCommand {
    package init(_ command: ServerCommand) {
        var transaction = KeyValueTransaction()
        transaction.enclosure = Enclosure(command, version: command.requiredVersion)
        self = .transaction(transaction)
    }

    package var serverCommand: ServerCommand? {
        guard case .transaction(let transaction) = self else { return nil }
        return transaction.serverCommand
    }

    /// The same command with its caller.
    package func by(_ caller: Caller) -> KeyValueCommand { KeyValueCommand(.request(caller, self)) }
}

extension KeyValueTransaction {
    var serverCommand: ServerCommand? { enclosure.flatMap { $0.value as? ServerCommand } }
}

extension KeyValueOutput {
    init(_ reply: CommandReply) {
        var result = TransactionResult(succeeded: true, revision: nil, results: [])
        result.enclosure = Enclosure(reply)
        self = .transaction(result)
    }

    package var reply: CommandReply? {
        guard case .transaction(let result) = self else { return nil }
        return result.enclosure.flatMap { $0.value as? CommandReply }
    }
}

// MARK: Encoding

extension ServerCommand {
    /// The kinds in Protos/storage.proto.
    private enum Kind: UInt64 {
        case request = 9
        case changeAccess, raiseRevision, checkpointLeases
        case refuse = 115
    }

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .request(let caller, let command):
            var inner: [UInt8] = []
            command.encode(into: &inner)
            bytes.reserveCapacity(bytes.count + inner.count + 80)
            bytes.put(plain: 1, Kind.request.rawValue)
            bytes.put(plain: 2, caller.bytes)
            bytes.put(plain: 3, inner)
        case .changeAccess(let change):
            bytes.put(plain: 1, Kind.changeAccess.rawValue)
            bytes.put(plain: 3, change.encoded())
        case .checkpointLeases(let checkpoint):
            bytes.put(plain: 1, Kind.checkpointLeases.rawValue)
            bytes.put(plain: 3, checkpoint.encoded())
        case .raiseRevision(let revision):
            bytes.put(plain: 1, Kind.raiseRevision.rawValue)
            bytes.put(plain: 8, revision)
        case .refuse(let reason):
            bytes.put(plain: 1, Kind.refuse.rawValue)
            bytes.put(plain: 3, Array(reason.utf8))
        }
    }

    /// Nil if the bytes are another command, or are not encoded exactly as above.
    ///
    /// - Parameter isInner: whether they are inside a request, which cannot hold another one.
    init?(decoding bytes: ArraySlice<UInt8>, isInner: Bool) throws {
        let found = bytes.withUnsafeBytes { raw -> (Kind, Caller, valueCount: Int, revision: UInt64)? in
            var fields = PlainReader(raw)
            guard let kind = Kind(rawValue: fields.number(1)) else { return nil }
            let (name, value, revision) = (fields.bytes(2), fields.bytes(3), fields.number(8))
            guard fields.isComplete, name.count <= 63 else { return nil }
            return (kind, Caller(name), value.count, revision)
        }
        switch found {
        case (.request, let caller, let count, 0)? where !isInner:
            self = .request(caller, try KeyValueCommand(decoding: bytes.suffix(count), isInner: true))
        case (.changeAccess, .unnamed, let count, 0)?:
            self = .changeAccess(try AccessChange(decoding: bytes.suffix(count)))
        case (.raiseRevision, .unnamed, 0, let revision)?: self = .raiseRevision(revision)
        case (.checkpointLeases, .unnamed, let count, 0)?:
            self = .checkpointLeases(try LeaseCheckpoint(decoding: bytes.suffix(count)))
        case (.refuse, .unnamed, let count, 0)?: self = .refuse(String(decoding: bytes.suffix(count), as: UTF8.self))
        default: return nil
        }
    }
}

/// `bytes caller · u64 entry · u64 before · u64 after · the output`
extension CommandReply {
    /// The first byte of the output.
    static let tag: UInt8 = 8

    func encode(into bytes: inout [UInt8]) {
        bytes.append(Self.tag)
        bytes.put(counted: caller.bytes)
        for number in [entry, before, after] { bytes.put(number) }
        output.encode(into: &bytes)
    }

    /// - Parameter bytes: those after the tag.
    init(decoding bytes: ArraySlice<UInt8>) throws {
        var rest = ByteReader(bytes, of: "reply")
        caller = Caller(try rest.takeCounted())
        (entry, before, after) = (try rest.take(UInt64.self), try rest.take(UInt64.self), try rest.take(UInt64.self))
        guard rest.rest.first != Self.tag else { throw RaftError(.corrupt, "a reply holds another reply") }
        output = try KeyValueOutput(decoding: rest.rest)
    }
}
