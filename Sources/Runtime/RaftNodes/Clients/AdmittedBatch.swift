internal import RaftTransport

/// The commands of a call that may enter the log, and why the others may not.
struct AdmittedBatch {
    var commands: [EncodedCommand] = []
    /// One for each command of the call; nil for those in ``commands``.
    var refusals: [RPCStatus?]

    /// - Parameter further: one for each of ``commands``; nil for those that stay.
    func refusing(_ further: [RPCStatus?]) -> AdmittedBatch {
        var rest = AdmittedBatch(refusals: refusals)
        let positions = refusals.indices.filter { refusals[$0] == nil }
        for (number, position) in positions.enumerated() {
            rest.refusals[position] = further[number]
            if further[number] == nil { rest.commands.append(commands[number]) }
        }
        return rest
    }
}
