internal import RaftTransport

/// How much a request's `Accept` header wants each of the two types of response, from 0 to 1 (RFC 9110 §12.5.1).
///
/// A query is streamed unless the header gives JSON a higher `q`. A command needs a header that also accepts JSON.
struct AcceptedTypes {
    /// The ranges that include JSON. The first one that the header lists counts, because it is the most specific.
    private static let jsonRanges = [HTTPPage.json, "application/*", "*/*"]

    let json: Double
    /// A wildcard does not count, because a client that does not name streams would wait for ever for the end of one.
    let stream: Double

    init(_ head: HTTPHead) {
        let listed = head.mediaTypes(in: "accept")
        func weight(of range: String) -> Double? { listed.first { $0.name == range }?.weight }
        json = Self.jsonRanges.lazy.compactMap(weight).first ?? 0
        stream = weight(of: EventStream.mediaType) ?? 0
    }
}
