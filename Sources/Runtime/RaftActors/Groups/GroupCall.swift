/// A call for a group, whose caller has the role for its method.
struct GroupCall: Sendable {
    /// Has the inner method and request, and the first caller.
    let call: ServerCall
    let request: InGroupRequest
    /// Whether the first caller is the program on a host.
    let isForHost: Bool

    var isDelivery: Bool { call.method.id == HostMethods.deliver.id }

    /// Whether it is a client's command, or begins a session for one.
    var isWrite: Bool {
        ClientMethods.proposesCommands(call.method) || call.method.id == ClientMethods.registerSession.id
    }

    /// Whether a replica answers it without any leader.
    func isLocal(kept: KeptResults) -> Bool {
        switch call.method.id {
        case ClientMethods.ask.id, ClientMethods.awaitChange.id:
            (try? AskRequest(decoding: call.request))?.consistency == .local
        case ClientMethods.askBatch.id: (try? AskBatchRequest(decoding: call.request))?.consistency == .local
        case ClientMethods.readRest.id: (try? kept.contains(ReadRestRequest(decoding: call.request).rest)) == true
        default: false
        }
    }

    /// Whether the caller has said that it cannot go to this host itself.
    func asksForRelay(to hint: LeaderHint?) -> Bool {
        if isDelivery { return (try? DeliverRequest(decoding: call.request))?.forwards == true }
        return !request.unreachedAddress.isEmpty && request.unreachedAddress == hint?.clientAddress
    }

    /// The request of ``HostMethods/relay``.
    func relayed(generation: UInt64) -> [UInt8] {
        var next = InGroupRequest(group: request.group, method: request.method, request: request.request)
        next.generation = generation
        next.caller = call.principal.uri
        next.callerOrigin = call.principal.origin.encoded
        next.relayCount = request.relayCount + 1
        return next.encoded()
    }
}
