extension MachineCall {
    /// Serves `ClientMethods.inspectActors`. The role of the caller has been checked.
    func inspectActors() throws(RPCStatus) {
        guard let actors = node.actorNode else { throw RPCStatus(refusing: "group \(group) holds no actors") }
        if let redirection = actors.redirection { throw RPCStatus(redirection) }
        let inspection = try reading("request") {
            try CodedValue.message(ActorInspection.self, from: call.request, isStrict: true)
        }
        let serve = { @Sendable [caller, loop] (call: ServerCall) in
            actors.answer(inspection, for: caller, timeout: call.timeout, on: loop) { result in
                call.answer(result) { $0 }
            }
        }
        guard !service.isForHosts else { return serve(call) }
        service.audit.serve(call, .application, "group \(group): \(inspection.action)", serve)
    }
}
