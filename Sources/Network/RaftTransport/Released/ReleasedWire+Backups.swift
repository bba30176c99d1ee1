internal import CProtobufC
internal import CRaftProtos

// All steps of a backup were one method. A number chose the step, and decided what the field `body` and the answer meant.

extension ReleasedWire {
    private static let backupSteps: [UInt32: Method] = [
        1: HostMethods.requestTurn, 2: HostMethods.listGroups, 3: HostMethods.buildSnapshot,
        4: HostMethods.readSnapshot, 5: HostMethods.pauseMessages, 6: HostMethods.keepSnapshot,
        7: HostMethods.openSnapshot, 8: HostMethods.readMarks,
    ]

    static func backupForm(of method: Method) -> Form? {
        guard let kind = backupSteps.first(where: { $0.value == method })?.key else { return nil }
        let withMarks = [HostMethods.pauseMessages, HostMethods.keepSnapshot, HostMethods.readMarks]
        let request = Translation(
            toReleased: { backupRequest(from: $0, kind: kind) }, fromReleased: { backupStep(from: $0, of: method) })
        return Form(
            method: HostMethods.backup, request: request,
            response: withMarks.contains(method) ? marksResponse : .unchanged)
    }

    /// Adds the old method, which passes each call on to its step in the table.
    static func offerBackup(in table: inout ServiceTable) {
        let steps = table
        table.register(HostMethods.backup) { call in
            let kind = try? ProtobufCodec.decode(call.request, unpack: raft__host__v1__backup_request__unpack) {
                $0.pointee.kind
            }
            guard call.wireVersion == .first, let step = backupSteps[kind ?? 0] else {
                return call.fail(RPCStatus(.unimplemented, "an unknown step of a backup"))
            }
            steps.serve(call, as: UInt32(step.id), call.request)
        }
    }

    private static let marksResponse = Translation(
        toReleased: { (try? MarksResponse(decoding: $0).marks) ?? $0 },
        fromReleased: { MarksResponse(marks: $0).encoded })

    private static func backupRequest(from bytes: [UInt8], kind: UInt32) -> [UInt8] {
        rewrite(bytes, raft__host__v1__backup_step__unpack) { step, arena in
            var request = Raft__Host__V1__BackupRequest()
            raft__host__v1__backup_request__init(&request)
            request.kind = kind
            request.generation = step.generation
            request.group = step.group
            request.body = step.marks
            if let turn = step.turn { request.body = arena.bytes(ProtobufCodec.encode(turn.pointee)) }
            if let read = step.read { request.body = arena.bytes(ProtobufCodec.encode(read.pointee)) }
            return ProtobufCodec.encode(request)
        }
    }

    private static func backupStep(from bytes: [UInt8], of method: Method) -> [UInt8] {
        rewrite(bytes, raft__host__v1__backup_request__unpack) { request, _ in
            var step = Raft__Host__V1__BackupStep()
            raft__host__v1__backup_step__init(&step)
            step.generation = request.generation
            step.group = request.group
            let body = ProtobufCodec.bytes(request.body)
            switch method {
            case HostMethods.requestTurn:
                return rewrite(body, raft__admin__v1__request_backup_turn_request__unpack) { turn, arena in
                    step.turn = arena.one(turn)
                    return ProtobufCodec.encode(step)
                }
            case HostMethods.readSnapshot:
                return rewrite(body, raft__admin__v1__read_snapshot_request__unpack) { read, arena in
                    step.read = arena.one(read)
                    return ProtobufCodec.encode(step)
                }
            default:
                step.marks = request.body
                return ProtobufCodec.encode(step)
            }
        }
    }
}
