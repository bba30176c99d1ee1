extension MachineCall {
    /// Serves `ClientMethods.inspectActors`. The role of the caller has been checked.
    func inspect(_ actors: (any ActorNode)?, exporter: ActorExporter?) throws(RPCStatus) {
        guard let actors else { throw RPCStatus(refusing: "group \(group) holds no actors") }
        if let redirection = actors.redirection { throw RPCStatus(redirection) }
        let inspection = try reading("request") {
            try CodedValue.message(ActorInspection.self, from: call.request, isStrict: true)
        }
        let action = "group \(group): \(inspection.action)"
        if case .export(let request) = inspection, let exporter {
            return export(request, from: actors, by: exporter, as: action)
        }
        let serve = { @Sendable [caller, loop] (call: ServerCall) in
            actors.answer(inspection, for: caller, timeout: call.timeout, on: loop) { result in
                call.answer(result) { $0 }
            }
        }
        guard !service.isForHosts else { return serve(call) }
        service.audit.serve(call, .application, action, serve)
    }

    private func export(
        _ request: ExportRequest, from actors: any ActorNode, by exporter: ActorExporter, as action: String
    ) {
        let serve = { @Sendable [caller, group] (call: ServerCall) in
            exporter.answer(request, from: actors, of: group, for: caller, timeout: call.timeout) { result in
                call.answer(result) { $0 }
            }
        }
        // A record for each page would flood the audit log.
        let isNew = service.audit.isNew("\(action) \(request.export)", by: call.principal)
        guard isNew || request.after == nil else { return serve(call) }
        service.audit.serve(call, .application, action, serve)
    }
}

extension ClientMethods {
    /// The methods that a host serves for a group.
    static let ofGroups = ofMachines + [inspectActors]
}
