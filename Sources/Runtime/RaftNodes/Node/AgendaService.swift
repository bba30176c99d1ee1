internal import RaftProcess
internal import RaftProtocol
internal import RaftTransport

/// Implements the methods of Protos/admin.proto for time, timers and effects.
struct AgendaService<Machine: ReplicatedApplication>: Sendable {
    let node: ApplicationEngine<Machine>
    let audit: AuditLog
    /// Searches and encodes, so that commands need not wait for that.
    let loop: any Loop
    /// What the audit log says before an action.
    let scope: String

    var status: ApplicationStatus? {
        guard let own = node.agendaStatus else { return nil }
        var status = ApplicationStatus()
        (status.timerCount, status.heldTimerCount) = (UInt64(own.timerCount), UInt64(own.heldTimerCount))
        (status.effectCount, status.failingEffectCount) = (UInt64(own.effectCount), UInt64(own.failingEffectCount))
        status.offsetMilliseconds = UInt64(max(own.offset, .zero) / .milliseconds(1))
        status.problems = (node.raft.traps?.problems.prefix(20) ?? []) + own.problems
        return status
    }

    var table: ServiceTable {
        var table = ServiceTable()
        table.register(ClientMethods.listAgenda, ListAgendaRequest.init(decoding:)) { call, request in
            let subject = request.isForWaitingWork ? "waiting work" : request.isForEffects ? "effects" : "timers"
            serve(call, "list \(subject)") { view, answer in
                do {
                    let list = try node.raft.traps.runOnState(.savingState) { Self.list(view, request) }
                    answer(.success(list.encoded()))
                } catch { answer(.failure(RaftError(error, or: .stateMachine))) }
            }
        }
        table.register(ClientMethods.repairAgenda, RepairAgendaRequest.init(decoding:)) { call, request in
            let (order, action) = Self.order(request)
            serve(call, action) { view, answer in
                view.carryOut(order) { answer($0.map { .failure($0) } ?? .success([])) }
            }
        }
        return table
    }

    private typealias Answer = @Sendable (Result<[UInt8], RaftError>) -> Void

    private func serve(
        _ call: ServerCall, _ action: String,
        _ body: @escaping @Sendable (AgendaView<Machine>, @escaping Answer) -> Void
    ) {
        audit.serve(call, .application, scope + action) { call in
            let answer: Answer = { result in call.answer(result) { $0 } }
            node.viewAgenda(timeout: call.timeout) { result in
                switch result {
                case .success(let view): loop.post(Block { body(view, answer) })
                case .failure(let error): answer(.failure(error))
                }
            }
        }
    }

    private static func list(_ view: AgendaView<Machine>, _ request: ListAgendaRequest) -> ListAgendaResponse {
        if request.isForWaitingWork {
            let work = view.waitingWork(limit: request.limit)
            let items = work.items.map {
                ListAgendaResponse.Item(
                    id: $0.id, value: $0.text, problem: $0.reason.cut(toBytes: 600), kind: $0.kind.rawValue)
            }
            return ListAgendaResponse(items: items, count: UInt64(work.count))
        }
        if request.isForEffects {
            let items = view.effects(limit: request.limit).map {
                ListAgendaResponse.Item(
                    id: "\($0.id)", value: $0.value, failureCount: UInt64($0.failureCount), problem: $0.problem)
            }
            return ListAgendaResponse(items: items, count: UInt64(view.effectCount))
        }
        let items = view.timers(limit: request.limit).map {
            ListAgendaResponse.Item(
                id: $0.id, value: $0.value, due: $0.due?.sinceEpoch.components.seconds ?? 0,
                problem: $0.due == nil ? "held" : nil)
        }
        return ListAgendaResponse(items: items, count: UInt64(view.timerCount))
    }

    private static func order(_ request: RepairAgendaRequest) -> (AgendaView<Machine>.Order, action: String) {
        let id = MemberText.escaped(request.id.cut(toBytes: 64))
        return switch request.action {
        case .dropEffect: (.dropEffect(id), "drop effect \(id)")
        case .dropTimer: (.dropTimer(id), "drop timer \(id)")
        case .resumeTimer: (.resumeTimer(id), "resume timer \(id)")
        case .resumeAllTimers: (.resumeTimer(nil), "resume all held timers")
        case .resetTime: (.resetTime(movesTimers: true), "reset the time")
        case .resetTimeOnly: (.resetTime(movesTimers: false), "reset the time, and keep the due times")
        case .retryReplies: (.retryMessages("replies"), "retry the held replies")
        case .dropReplies: (.dropMessages("replies"), "drop the held replies")
        case .retryMessages: (.retryMessages(id), "retry waiting messages: \(id)")
        case .dropMessages: (.dropMessages(id), "drop waiting messages: \(id)")
        }
    }
}
