internal import CProtobufC
internal import Raft

/// Translates between today's messages and those of ``WireVersion/first``.
///
/// The versions differ only in calls between members. The first has ad-hoc bytes where the second has `HelloRefusal`,
/// `Generation`, `MoveTicket`, `ReleaseResponse`, the `Backups` service and `Question.request`.
///
/// Only this folder knows the old forms. Bytes are translated as they leave for an older member, and as they arrive from it:
/// in ``RPCConnection/callMember(_:_:timeout:completion:)``, in ``ServiceTable``, and in ``HostWire/Session``. All other
/// code sees one form. Bytes that cannot be read pass unchanged, so that their receiver refuses them.
package enum ReleasedWire {
    typealias Change = @Sendable ([UInt8]) -> [UInt8]

    /// Both directions for one message.
    struct Translation: Sendable {
        let toReleased: Change
        let fromReleased: Change

        static let unchanged = Translation(toReleased: { $0 }, fromReleased: { $0 })
    }

    /// How a unary call looks in the first version.
    struct Form: Sendable {
        /// The method that is called in its place, if it is another one.
        var method: Method?
        var request = Translation.unchanged
        var response = Translation.unchanged
        var details = Translation.unchanged

        func translate(
            _ answer: Result<[UInt8], RPCStatus>, _ direction: (Translation) -> Change
        ) -> Result<[UInt8], RPCStatus> {
            switch answer {
            case .success(let bytes): return .success(direction(response)(bytes))
            case .failure(var status):
                status.details = direction(details)(status.details)
                return .failure(status)
            }
        }
    }

    /// Nil for a method that is the same in both versions.
    static func form(of method: Method) -> Form? {
        switch method {
        case PeerMethods.hello, PeerMethods.snapshotHello: Form(request: hello, details: helloRefusal)
        case HostMethods.beginMove: Form(response: moveTicket)
        case HostMethods.resume: Form(request: moveTicket)
        case HostMethods.release: Form(response: releaseResponse)
        default: backupForm(of: method)
        }
    }

    /// Returns a service that also serves older members.
    static func translating(_ service: ServiceTable.Service, of method: Method) -> ServiceTable.Service {
        guard let form = form(of: method) else { return service }
        @Sendable func translated(_ call: ServerCall) -> ServerCall {
            guard call.wireVersion == .first else { return call }
            return ServerCall(call, request: form.request.fromReleased(call.request)) {
                form.translate($0, \.toReleased)
            }
        }
        switch service {
        case .unary(let handler): return .unary { handler(translated($0)) }
        case .connected(let handler): return .connected { handler(translated($0), $1) }
        case .stream, .connectedStream: return service
        }
    }

    /// Unpacks a message, and returns the bytes that `change` makes of it. Its new fields can live in the arena.
    static func rewrite<Fields>(
        _ bytes: [UInt8],
        _ unpack: (UnsafeMutablePointer<ProtobufCAllocator>?, Int, UnsafePointer<UInt8>?) -> UnsafeMutablePointer<
            Fields
        >?,
        _ change: (inout Fields, borrowing MessageArena) -> [UInt8]
    ) -> [UInt8] {
        let changed = try? ProtobufCodec.decode(bytes, budget: bytes.count + (1 << 20), unpack: unpack) { message in
            let arena = MessageArena(budget: .max)
            defer { withExtendedLifetime(arena) {} }
            var fields = message.pointee
            return change(&fields, arena)
        }
        return changed ?? bytes
    }
}
