import Foundation
import HTTPTypes
import Hummingbird
import RaftActors

/// An HTTP front that fits any service of actors. It has no state, so any number of them can run.
///
/// - `POST /KIND/ID/NAME` sends the message in the body. With the header `Idempotency-Key`, a repetition gets the first reply.
/// - `GET /KIND/ID/NAME` asks a query, whose fields are in the parameter `json`.
///
/// It is a client, not a part of `run(on:)`, because the calls of a host skip `allows`. It does not know its users: before
/// others can reach it, authenticate them, and put the user's name in front of each key.
struct Web: AsyncParsableCommand {
    @Argument(help: "The addresses of some hosts.") var hosts: [String]
    @Option var port = 8080
    @Option var certificate = "client-web.pem"
    @Option var key = "client-web-key.pem"
    @Option var ca = "raft-dev/certificates/ca.pem"

    func run() async throws {
        let tls = TLSFiles(certificate: certificate, key: key, ca: ca)
        try await withActorClient(Votes.self, endpoints: hosts, tls: tls) { service in
            let router = Router()
            router.post(":kind/:id/:name") { request, context in
                let (actor, name) = try service.call(named: context.parameters)
                let body = try await request.body.collect(upTo: 64 << 10)
                guard let json = String(validating: body.readableBytesView, as: UTF8.self) else {
                    throw HTTPError(.badRequest, message: "the body is not UTF-8")
                }
                let key = request.headers[HTTPField.Name("Idempotency-Key")!]
                return try await respond { try await actor.send(name, json: json.isEmpty ? "{}" : json, key: key) }
            }
            router.get(":kind/:id/:name") { request, context in
                let (actor, name) = try service.call(named: context.parameters)
                // Most clients write a space as +, which Hummingbird leaves as it is.
                let url = URLComponents(string: request.uri.string.replacing("+", with: "%20"))
                guard let url else { throw HTTPError(.badRequest, message: "the URL is malformed") }
                let json = url.queryItems?.first { $0.name == "json" }.map { $0.value ?? "" }
                return try await respond { try await actor.query(name, json: json ?? "{}") }
            }
            try await Application(router: router, configuration: .init(address: .hostname("127.0.0.1", port: port)))
                .runService()
        }
    }
}

extension ActorClient {
    fileprivate func call(named path: Parameters) throws -> (AnyActorReference<Service>, name: String) {
        guard let id = try path.require("id").removingPercentEncoding else {
            throw HTTPError(.badRequest, message: "the id is not percent-encoded UTF-8")
        }
        return (actor(kind: try path.require("kind"), id), try path.require("name"))
    }
}

/// After 504 a message may have been applied: repeat it with the same key. After the other errors it had no effect.
private func respond(_ call: () async throws -> String) async throws -> Response {
    do {
        let body = ByteBuffer(string: try await call() + "\n")
        return Response(status: .ok, headers: [.contentType: "application/json"], body: .init(byteBuffer: body))
    } catch let error as RaftClientError {
        let status: HTTPResponse.Status =
            switch error.code {
            case .refused: .badRequest
            case .notAuthorized: .forbidden
            case .outcomeUnknown: .gatewayTimeout
            default: .serviceUnavailable
            }
        throw HTTPError(status, message: error.message)
    }
}
