internal import Raft
internal import RaftTransport

@testable internal import RaftClient
@testable internal import RaftKeyValue
@testable internal import RaftKeyValueModel

/// Messages of clients, operators and nodes for the key-value service, and the records that a node stores.
enum ClientTargets {
    static let all: [Target] = [client, changes]

    /// Every request of a client or an operator, and every answer of a node. The first byte selects the kind of
    /// message.
    private static let client = Target(
        name: "client",
        seeds: {
            kinds.enumerated().flatMap { number, kind in ([[]] + kind.examples).map { [UInt8(number)] + $0 } }
        },
        run: { input in
            guard let number = input.first, number < kinds.count else { return }
            kinds[Int(number)].look(Array(input.dropFirst()))
        })

    /// A kind of message: some examples, and a check for arbitrary bytes.
    private struct Kind: Sendable {
        let examples: [[UInt8]]
        let look: @Sendable ([UInt8]) -> Void

        init<Message: ClientMessage>(_ type: Message.Type, _ examples: Message...) {
            self.examples = examples.map { $0.encoded() }
            look = { again("\(Message.self)", $0, { try Message(decoding: $0) }, { $0.encoded() }) }
        }
    }

    private static let entry = KeyValue(key: [1], value: [2, 3], revision: 7, created: 5, version: 2, lease: 4)
    private static let session = SessionRequest(session: SessionID(3), sequence: 5, lowestUnanswered: 4)
    private static let transaction = KeyValueTransaction(
        if: [.absent([1]), .init(key: [2], property: .value([3]), relation: .equal)],
        then: [.put(key: [1], value: [2], returnsPrevious: true, lease: 4), .delete(KeyRange(prefix: [1]))],
        else: [.get([1]), .range(KeyRange(from: [1], upTo: [9]), limit: 3)])
    private static let result = TransactionResult(
        succeeded: true, revision: 9,
        results: [
            .put(previous: entry), .put(previous: nil), .deleted(count: 2, previous: [entry]),
            .range(KeyValuePage(entries: [entry], hasMore: true)),
        ])

    private static let nested = NestedTransaction(
        if: [.init(KeyRange(prefix: [1]), .lease(4), .notEqual)],
        then: [.put([1], nil, keepsLease: true), .grant(lease: 5, milliseconds: 5000)],
        else: [.transaction(NestedTransaction(then: [.read(KeyQuery(KeyRange(), limit: 3))]))])
    private static let nestedResult = TransactionResult(
        NestedTransactionResult(
            succeeded: true, revision: 9,
            results: [
                .init(previous: [entry]),
                .init(transaction: NestedTransactionResult(succeeded: false, revision: 9, results: [.init()])),
            ]))

    private static let span = RecordedSpan(
        kind: .server, name: "Put", trace: TraceID(high: 1, low: 2), id: 3, parent: 4, began: .seconds(-2),
        ended: .seconds(-1))

    private static var groups: GroupList {
        var (list, replica) = (GroupList(host: 2), GroupList.Replica(of: "g"))
        (replica.leader, replica.voters, replica.problem) = (1, [1, 2, 3], "p")
        (list.replicas, list.addresses, list.setAside) = ([replica], ["a:1"], ["s"])
        return list
    }

    static var rules: AccessRules {
        var (rules, user) = (AccessRules(), AccessRules.User())
        (user.prefixes, user.roles, user.limits) = ([[1]: .read], ["r"], [.bytes: 9])
        (rules.users, rules.roles) = (["a": user], ["r": [.init(KeyRange(from: [1], upTo: [9]), .readWrite)]])
        return rules
    }

    /// This order must not change, because the recorded inputs depend on it.
    private static let kinds: [Kind] = [
        Kind(PutRequest.self, PutRequest(key: [1], value: [2, 3])),
        Kind(DeleteRequest.self),
        Kind(CompareAndSwapRequest.self, CompareAndSwapRequest(key: [1], expectation: .revision(7), value: [2])),
        Kind(GetRequest.self),
        Kind(RangeRequest.self, RangeRequest(from: [1], upTo: [9], limit: 17, consistency: .linearizable)),
        Kind(ChangeMembershipRequest.self),
        Kind(TransferLeadershipRequest.self),
        Kind(KeepSessionRequest.self),
        Kind(CloseSessionRequest.self),
        Kind(PushSnapshotRequest.self),
        Kind(ReadSnapshotRequest.self),
        Kind(StatusRequest.self),
        Kind(RegisterSessionRequest.self),
        Kind(ListSessionsRequest.self),
        Kind(TriggerSnapshotRequest.self),
        Kind(PutResult.self),
        Kind(DeleteResult.self),
        Kind(SwapResult.self),
        Kind(MemberStatus.self),
        Kind(GetResponse.self, GetResponse(found: entry)),
        Kind(KeyValuePage.self, KeyValuePage(entries: [entry], hasMore: true)),
        Kind(SessionList.self),
        Kind(SnapshotSummary.self),
        Kind(
            ErrorDetail.self,
            ErrorDetail(code: "notLeader", outcome: .nothingHappened, leader: LeaderHint(id: 3, address: "c:1"))),
        Kind(RegisterSessionResponse.self),
        Kind(SessionResponse.self),
        Kind(TransferLeadershipResponse.self),
        Kind(ReloadCertificatesRequest.self),
        Kind(ReloadCertificatesResponse.self),
        Kind(
            TxnRequest.self, TxnRequest(transaction), TxnRequest(transaction, session: session, forwards: true),
            TxnRequest(KeyValueTransaction(nested))),
        Kind(TransactionResult.self, result, nestedResult),
        Kind(SnapshotPiece.self),
        Kind(
            WatchRequest.self, WatchRequest(KeyRange(), after: nil),
            WatchRequest(KeyRange(from: [1], upTo: [9]), after: ChangePosition(revision: 7, ordinal: 2))),
        Kind(WatchProgress.self, WatchProgress(takenBytes: 70_000)),
        Kind(WatchResponse.self, WatchResponse(changes: packed([]), position: ChangePosition(revision: 7))),
        Kind(CompactRequest.self, CompactRequest(revision: 7, session: session)),
        Kind(CompactResponse.self, CompactResponse(revision: 7)),
        Kind(GrantLeaseRequest.self, GrantLeaseRequest(milliseconds: 5000, session: session, forwards: true)),
        Kind(LeaseRequest.self, LeaseRequest(lease: 4, session: session, forwards: true)),
        Kind(LeaseResponse.self, LeaseResponse(lease: 4, milliseconds: 5000, keyCount: 2)),
        Kind(
            ListLeasesResponse.self,
            ListLeasesResponse(leases: [LeaseSummary(id: 4, milliseconds: 5000, keyCount: 2)])),
        Kind(
            QueryRequest.self,
            QueryRequest(
                KeyQuery(
                    KeyRange(from: [1], upTo: [9]), revision: 7, limit: 3, order: .init(by: .created),
                    includesCount: true), consistency: .linearizable)),
        Kind(
            KeyQueryResult.self, KeyQueryResult(entries: [entry], hasMore: true, count: 9, revision: 7, current: 8)),
        Kind(LeaseStatusRequest.self, LeaseStatusRequest(lease: 4, includesKeys: true)),
        Kind(
            LeaseStatusResponse.self,
            LeaseStatusResponse(LeaseStatus(id: 4, milliseconds: 5000, leftMilliseconds: 9, keys: [[1], [2, 3]]))),
        Kind(
            RequestBackupTurnRequest.self,
            RequestBackupTurnRequest(
                interval: .seconds(3600), newestAge: .seconds(60), isWriting: false, isReady: true)),
        Kind(RequestBackupTurnResponse.self, RequestBackupTurnResponse(through: 7)),
        Kind(ReportWritesRequest.self, ReportWritesRequest(nearest: 3, count: 200)),
        Kind(ReportWritesResponse.self, ReportWritesResponse(isWanted: true)),
        Kind(ProposeRequest.self, ProposeRequest(command: [1, 2], session: session, forwards: true)),
        Kind(ProposeResponse.self, ProposeResponse(output: [1, 2])),
        Kind(AskRequest.self, AskRequest(name: "q", query: [1], consistency: .noOlderThan(.seconds(1)), known: [2])),
        Kind(AskResponse.self, AskResponse(answer: [1], index: 7)),
        Kind(AwaitCopiesRequest.self, AwaitCopiesRequest(zones: 2)),
        Kind(InGroupRequest.self, InGroupRequest(group: "g", method: 3, request: [1])),
        Kind(ListGroupsRequest.self, ListGroupsRequest(after: "g")),
        Kind(GroupList.self, groups),
        Kind(GroupChange.self, .create("g", on: [1, 2, 3]), .move("g", from: 1, to: 4), .drain(true), .forget(2)),
        Kind(BackUpResponse.self, BackUpResponse(path: "/backup/a")),
        Kind(BackupStep.self, BackupStep(group: "g", marks: [8, 1])),
        Kind(KnownGroups.self, KnownGroups(names: ["g", "h"], hosts: [1, 2])),
        Kind(ListAgendaRequest.self, ListAgendaRequest(isForEffects: true, limit: 9)),
        Kind(
            ListAgendaResponse.self,
            ListAgendaResponse(items: [.init(id: "a", value: "1", due: 7, failureCount: 2, problem: "p")], count: 3)),
        Kind(RepairAgendaRequest.self, RepairAgendaRequest(.dropTimer, id: "a")),
        Kind(ReadTraceRequest.self, ReadTraceRequest(trace: span.trace)),
        Kind(ReadTraceResponse.self, ReadTraceResponse(node: 2, spans: [span])),
        Kind(ReadAccessResponse.self, ReadAccessResponse(rules)),
        Kind(
            ChangeAccessRequest.self, ChangeAccessRequest(.setPrefix(user: "a", [1], .read)),
            ChangeAccessRequest(.grantPermission(role: "r", .init(KeyRange(prefix: [1]), .readWrite))),
            ChangeAccessRequest(.setLimits(user: "a", [.bytes: 9]))),
        Kind(AccessStatusResponse.self, AccessStatusResponse(isEnforced: true)),
        Kind(HeldRequest.self, HeldRequest(release: "a")),
        Kind(
            HeldResponse.self,
            HeldResponse(node: 2, items: [.init(id: "a", group: "g", kind: "query", key: "k", text: "t")])),
        Kind(ProposeBatchRequest.self, ProposeBatchRequest(commands: [[1, 2], []], sessions: [session, session])),
        Kind(AskBatchRequest.self, AskBatchRequest(names: ["q", "r"], queries: [[1], []], consistency: .lease)),
        Kind(
            BatchResponse.self, BatchResponse(results: [.success([1]), .failure(RPCStatus(refusing: "no"))], rest: 7)),
        Kind(ReadRestRequest.self, ReadRestRequest(rest: 7)),
        Kind(WriteBatchRequest.self, WriteBatchRequest(ClientMethods.put, requests: [[10, 1, 2], []])),
        Kind(ListMembersResponse.self, ListMembersResponse(others: ["a:1", "b:2"], index: 7)),
    ]

    /// Watch messages, outputs of session commands, and the records of a snapshot. The records arrive in chunks and
    /// must give the same result wherever they are cut.
    private static let changes = Target(
        name: "changes",
        seeds: {
            let outputs: [KeyValueOutput] = [
                .done(revision: 7, previous: 5), .unchanged(current: nil), .transaction(result), .compacted(through: 7),
                .granted(lease: 4), .revoked(wasThere: true, keyCount: 2), .refused("too long"),
            ]
            var records: [UInt8] = []
            KeyValueRecord.append(compacted: 4, to: &records)
            KeyValueRecord.append(lease: 4, milliseconds: 5000, to: &records)
            KeyValueRecord.append(lease: 5, milliseconds: 5000, isChosen: true, to: &records)
            KeyValueRecord.append(remembered: 3, to: &records)
            records += [1, 1, 0, 0, 0, 2, 0, 0, 0] + Array(repeating: 0, count: 32) + [1, 2, 3]
            KeyValueRecord.append(change: packed([exampleChanges[0]])[...], to: &records)
            KeyValueRecord.append(reference: [1], revision: 7, valueCount: 2, to: &records)
            return [[0] + packed(exampleChanges), [2, 9] + KeyValueRecord.header + records]
                + outputs.map { [1] + bytes(of: $0) }
        },
        run: { input in
            guard let kind = input.first else { return }
            let rest = Array(input.dropFirst())
            switch kind % 3 {
            case 0: again("list of changes", rest, { try KeyChange.all(decoding: $0[...]) }, packed)
            case 1: again("output", rest, { try KeyValueOutput(decoding: $0[...]) }, bytes)
            default:
                guard let size = rest.first else { return }
                let whole = records(Array(rest.dropFirst()), pieces: rest.count)
                let cut = records(Array(rest.dropFirst()), pieces: Int(size) + 1)
                require(cut == whole, "\(cut) in pieces of \(Int(size) + 1), \(whole) as a whole")
            }
        })

    private static let exampleChanges = [
        KeyChange(revision: 7, ordinal: 0, key: [1], entry: entry),
        KeyChange(revision: 7, ordinal: 1, key: [2], entry: nil),
    ]

    private static func packed(_ changes: [KeyChange]) -> [UInt8] {
        var bytes: [UInt8] = []
        for change in changes { change.encode(into: &bytes) }
        return bytes
    }

    private static func bytes(of output: KeyValueOutput) -> [UInt8] {
        var bytes: [UInt8] = []
        output.encode(into: &bytes)
        return bytes
    }

    /// The records of a snapshot that arrives in chunks of this size, as text. The last element says how it ended.
    private static func records(_ input: [UInt8], pieces size: Int) -> [String] {
        var texts: [String] = []
        var waiting: [UInt8] = []
        var hasBegun = false
        do {
            for start in stride(from: 0, to: input.count, by: size) {
                waiting += input[start..<min(start + size, input.count)]
                if !hasBegun {
                    guard waiting.count >= KeyValueRecord.header.count else { continue }
                    try KeyValueRecord.takeHeader(from: &waiting)
                    hasBegun = true
                }
                try KeyValueRecord.takeAll(from: &waiting) { texts.append("\($0)") }
            }
            return texts + ["\(waiting.count) bytes are left"]
        } catch { return texts + ["\(error)"] }
    }
}

/// A message of a client or an operator, or the answer to one.
private protocol ClientMessage: Sendable {
    init(decoding bytes: [UInt8]) throws(RPCStatus)
    func encoded() -> [UInt8]
}

extension PutRequest: ClientMessage {}
extension DeleteRequest: ClientMessage {}
extension CompareAndSwapRequest: ClientMessage {}
extension GetRequest: ClientMessage {}
extension RangeRequest: ClientMessage {}
extension ChangeMembershipRequest: ClientMessage {}
extension TransferLeadershipRequest: ClientMessage {}
extension KeepSessionRequest: ClientMessage {}
extension CloseSessionRequest: ClientMessage {}
extension PushSnapshotRequest: ClientMessage {}
extension ReadSnapshotRequest: ClientMessage {}
extension StatusRequest: ClientMessage {}
extension RegisterSessionRequest: ClientMessage {}
extension ListSessionsRequest: ClientMessage {}
extension TriggerSnapshotRequest: ClientMessage {}
extension RequestBackupTurnRequest: ClientMessage {}
extension RequestBackupTurnResponse: ClientMessage {}
extension PutResult: ClientMessage {}
extension DeleteResult: ClientMessage {}
extension SwapResult: ClientMessage {}
extension MemberStatus: ClientMessage {}
extension GetResponse: ClientMessage {
    init(decoding bytes: [UInt8]) throws(RPCStatus) { try self.init(decoding: bytes, key: []) }
}
extension KeyValuePage: ClientMessage {}
extension SessionList: ClientMessage {}
extension SnapshotSummary: ClientMessage {}
extension ErrorDetail: ClientMessage {}
extension RegisterSessionResponse: ClientMessage {}
extension SessionResponse: ClientMessage {}
extension TransferLeadershipResponse: ClientMessage {}
extension ReloadCertificatesRequest: ClientMessage {}
extension ReloadCertificatesResponse: ClientMessage {}
extension TxnRequest: ClientMessage {}
extension TransactionResult: ClientMessage {}
extension SnapshotPiece: ClientMessage {
    init(decoding bytes: [UInt8]) throws(RPCStatus) { try self.init(decoding: bytes, at: 0) }
}
extension WatchRequest: ClientMessage {}
extension WatchProgress: ClientMessage {}
extension WatchResponse: ClientMessage {}
extension CompactRequest: ClientMessage {}
extension CompactResponse: ClientMessage {}
extension GrantLeaseRequest: ClientMessage {}
extension LeaseRequest: ClientMessage {}
extension LeaseResponse: ClientMessage {}
extension ListLeasesResponse: ClientMessage {}
extension QueryRequest: ClientMessage {}
extension KeyQueryResult: ClientMessage {}
extension ReportWritesRequest: ClientMessage {}
extension ReportWritesResponse: ClientMessage {}
extension ListMembersResponse: ClientMessage {}
extension LeaseStatusRequest: ClientMessage {}
extension LeaseStatusResponse: ClientMessage {}
extension ProposeRequest: ClientMessage {}
extension ProposeResponse: ClientMessage {}
extension AskRequest: ClientMessage {}
extension AskResponse: ClientMessage {}
extension ProposeBatchRequest: ClientMessage {}
extension AskBatchRequest: ClientMessage {}
extension BatchResponse: ClientMessage {}
extension ReadRestRequest: ClientMessage {}
extension WriteBatchRequest: ClientMessage {}
extension AwaitCopiesRequest: ClientMessage {}
extension InGroupRequest: ClientMessage {}
extension ListGroupsRequest: ClientMessage {}
extension GroupList: ClientMessage {}
extension GroupChange: ClientMessage {}
extension BackUpResponse: ClientMessage {}
extension BackupStep: ClientMessage {}
extension KnownGroups: ClientMessage {}
extension ListAgendaRequest: ClientMessage {}
extension ListAgendaResponse: ClientMessage {}
extension RepairAgendaRequest: ClientMessage {}
extension HeldRequest: ClientMessage {}
extension HeldResponse: ClientMessage {}
extension ReadTraceRequest: ClientMessage {}
extension ReadTraceResponse: ClientMessage {}
extension ReadAccessResponse: ClientMessage {}
extension ChangeAccessRequest: ClientMessage {}
extension AccessStatusResponse: ClientMessage {}
