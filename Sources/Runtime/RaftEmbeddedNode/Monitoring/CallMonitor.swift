internal import CoreMetrics

/// What a process needs to count and to trace the commands and queries that it serves.
package final class CallMonitor: Sendable {
    /// Nil unless the state machine holds actors.
    let list: ActorCallList?
    /// One for each call in the list, or none.
    let metrics: [CallMetrics]
    let tracer: (any NodeTracer)?
    let node: NodeID
    let clock: any Loop

    /// Nil if the process does neither, so that its calls pay nothing.
    init?(_ list: ActorCallList?, backend: (any MetricsFactory)?, settings: Configuration, clock: any Loop) {
        self.list = list
        self.clock = clock
        metrics = backend.flatMap { backend in list?.calls.map { CallMetrics(of: $0, backend) } } ?? []
        tracer = settings.tracer
        node = settings.id
        if metrics.isEmpty, tracer == nil { return nil }
    }

    convenience init?(_ list: ActorCallList?, _ shared: SharedServices) {
        self.init(list, backend: shared.metricsBackend, settings: shared.settings.node, clock: shared.loop)
    }

    /// Nil if the call is neither counted nor traced. A wait for a change is neither, because its time says nothing.
    func observe(_ call: ServerCall) -> ObservedCall? {
        var trace: TraceContext?
        switch call.method.id {
        case ClientMethods.propose.id, ClientMethods.ask.id:
            if tracer != nil, let span = TraceField.split(call.request)?.span, span.isSampled { trace = span }
        case ClientMethods.proposeBatch.id, ClientMethods.askBatch.id: break
        default: return nil
        }
        return metrics.isEmpty && trace == nil ? nil : ObservedCall(by: self, method: call.method, trace: trace)
    }
}
