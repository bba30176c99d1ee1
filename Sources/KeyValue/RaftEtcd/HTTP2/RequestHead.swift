/// Collects the header fields of a request, or its trailers, and checks them against the rules of the protocol
/// (RFC 9113, section 8).
struct RequestHead {
    private(set) var headers = CallHeaders()
    /// The size of the body, if the client says it.
    private(set) var contentLength: Int?
    private let isTrailer: Bool
    private var isWellFormed = true
    private var hasPlainField = false
    private var hasMethod = false
    private var hasScheme = false
    private var hasPath = false
    private var hasAuthority = false

    init(isTrailer: Bool = false) { self.isTrailer = isTrailer }

    /// Whether these are all the fields that there must be, and none that there must not be.
    var isValid: Bool { isWellFormed && (isTrailer || hasMethod && hasScheme && hasPath) }

    mutating func add(_ field: HeaderField) {
        let name = field.name.text
        if !field.isWellFormed || !accept(name, field.value) { isWellFormed = false }
        if !isTrailer { headers.add(name, field.value) }
    }

    private mutating func accept(_ name: String, _ value: String) -> Bool {
        guard name.utf8.first == UInt8(ascii: ":") else {
            hasPlainField = true
            switch name {
            case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade": return false
            case "te": return value == "trailers"
            case "content-length":
                guard value.utf8.allSatisfy({ 0x30...0x39 ~= $0 }), let length = Int(value),
                    contentLength == nil || contentLength == length
                else { return false }
                contentLength = length
                return true
            default: return true
            }
        }
        guard !isTrailer, !hasPlainField else { return false }
        func first(_ flag: inout Bool) -> Bool {
            defer { flag = true }
            return !flag
        }
        switch name {
        // CONNECT has other fields, and nothing here is a proxy.
        case ":method": return first(&hasMethod) && !value.isEmpty && value != "CONNECT"
        case ":scheme": return first(&hasScheme) && !value.isEmpty
        case ":path": return first(&hasPath) && !value.isEmpty
        case ":authority": return first(&hasAuthority)
        default: return false
        }
    }
}

/// Reads the header fields of requests. Clients repeat those of a call nearly always, so the last few are remembered.
struct RequestHeadReader {
    private static let maximumKept = 4
    private static let maximumKeptBytes = 256
    /// The maximum size of the fields of one request, which the client is told.
    static let maximumListSize = 16_384

    private var decoder = HeaderDecoder()
    private var kept: [(block: [UInt8], head: RequestHead)] = []
    private var nextPlace = 0

    mutating func read(_ block: UnsafeRawBufferPointer, isTrailer: Bool) throws(HTTP2Fault) -> RequestHead {
        if !isTrailer {
            for (known, head) in kept where known.count == block.count && block.elementsEqual(known) { return head }
        }
        let bytes = Array(block)
        let changeCount = decoder.changeCount
        var head = RequestHead(isTrailer: isTrailer)
        try decoder.decode(bytes, maximumSize: Self.maximumListSize) { head.add($0) }
        // The kept blocks may now mean something else.
        guard decoder.changeCount == changeCount else {
            kept.removeAll(keepingCapacity: true)
            return head
        }
        if !isTrailer, bytes.count <= Self.maximumKeptBytes {
            if kept.count < Self.maximumKept {
                kept.append((bytes, head))
            } else {
                kept[nextPlace] = (bytes, head)
                nextPlace = (nextPlace + 1) % Self.maximumKept
            }
        }
        return head
    }
}
