package import CoreMetrics
internal import RaftProcess
internal import RaftProtocol
internal import RaftTransport

/// What a process needs to count and to trace the commands and queries that it serves.
package final class CallMonitor: Sendable {
    /// Nil unless the state machine holds actors.
    let list: (any CallList)?
    let names: [CallName]
    /// One for each call in the list, or none.
    let metrics: [CallMetrics]
    let tracer: (any NodeTracer)?
    let node: NodeID
    let clock: any Loop

    /// Nil if the process does neither, so that its calls pay nothing.
    package init?(_ list: (any CallList)?, backend: (any MetricsFactory)?, settings: Configuration, clock: any Loop) {
        self.list = list
        self.clock = clock
        let names = list?.names ?? []
        self.names = names
        metrics = backend.map { backend in names.map { CallMetrics(of: $0, backend) } } ?? []
        tracer = settings.tracer
        node = settings.id
        if metrics.isEmpty, tracer == nil { return nil }
    }

    package convenience init?(_ list: (any CallList)?, _ shared: SharedServices) {
        self.init(list, backend: shared.metricsBackend, settings: shared.settings.node, clock: shared.loop)
    }

    /// Counts a call that has reached no replica.
    package func count(_ code: RPCStatus.Code, of call: CallName) {
        guard !metrics.isEmpty, let position = names.firstIndex(of: call) else { return }
        metrics[position].count(code)
    }

    /// Nil if the call is neither counted nor traced. A wait for a change is neither, because its time says nothing.
    func observe(_ call: ServerCall) -> ObservedCall? {
        var trace: TraceContext?
        switch call.method.id {
        case ClientMethods.propose.id, ClientMethods.proposeWithKey.id, ClientMethods.ask.id:
            if tracer != nil, let span = TraceField.split(call.request)?.span, span.isSampled { trace = span }
        case ClientMethods.proposeBatch.id, ClientMethods.proposeBatchWithKeys.id, ClientMethods.askBatch.id: break
        default: return nil
        }
        return metrics.isEmpty && trace == nil ? nil : ObservedCall(by: self, method: call.method, trace: trace)
    }
}
