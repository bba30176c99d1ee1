/// Why a stream or a connection ends, as the protocol numbers it (RFC 9113, section 7).
enum HTTP2Fault: UInt32, Error {
    case none = 0
    case protocolError = 1
    case flowControl = 3
    case streamClosed = 5
    case frameSize = 6
    case refusedStream = 7
    case compression = 9
    case enhanceYourCalm = 11
}
