internal import RaftTransport

/// The JSON gateway on one HTTP/1.1 connection.
struct HTTP1Gateway: HTTPService {
    typealias Answer = GatewayAnswer

    let gateway: Gateway
    let connection: AcceptedConnection

    var streamType: String { HTTPPage.json }
    var maximumBodyBytes: Int { connection.limits.maximumMessageBytes }
    var hasEnded: Bool { gateway.services.backend.isRemoved }

    func page(for refusal: HTTPRefusal) -> HTTPPage { refusal.plainPage }

    func begin(_ head: HTTPHead, body: [UInt8], answers: AnswerQueue<Answer>) -> HTTPExchange {
        begin(request(head, body: body), answers)
    }

    func beginBeforeBody(_ head: HTTPHead, answers: AnswerQueue<Answer>) -> HTTPExchange? {
        var request = request(head, body: [])
        guard gateway.services.hasStreams(request) else { return nil }
        request.feed = GatewayFeed()
        return begin(request, answers)
    }

    private func request(_ head: HTTPHead, body: [UInt8]) -> GatewayRequest {
        var headers = CallHeaders()
        headers.method = head.method
        headers.path = head.target
        headers.timeoutText = head.values(of: "grpc-timeout").first
        headers.requiresLeader = head.values(of: "grpc-metadata-hasleader").first == "true"
        return GatewayRequest(headers, body: body)
    }

    private func begin(_ request: GatewayRequest, _ answers: AnswerQueue<Answer>) -> HTTPExchange {
        var exchange = HTTPExchange(observer: gateway.begin(request, on: connection) { answers.post($0) })
        exchange.bodyReader = request.feed
        if request.requiresLeader, exchange.observer != nil {
            exchange.everySecond = {
                if gateway.services.backend.hasLostLeader { answers.post(.end(EtcdError.noLeader)) }
            }
        }
        return exchange
    }
}
