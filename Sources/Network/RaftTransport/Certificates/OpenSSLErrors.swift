internal import COpenSSL

/// Reads OpenSSL's error queue, which exists per thread. Clear it before a call whose failure should be explained.
enum OpenSSLErrors {
    /// Removes all errors from the queue and returns them as text, newest first.
    static func take() -> String { takeWithCodes().text }

    /// Like ``take()``, with the reason codes of the errors that are about TLS.
    static func takeWithCodes() -> (text: String, codes: [Int32]) {
        var reasons: [String] = []
        var codes: [Int32] = []
        while case let code = ERR_get_error(), code != 0 {
            if ERR_GET_LIB(code) == ERR_LIB_SSL { codes.append(ERR_GET_REASON(code)) }
            let reason = ERR_reason_error_string(code).map { String(cString: $0) } ?? "error \(String(code, radix: 16))"
            if !reasons.contains(reason) { reasons.append(reason) }
        }
        return (reasons.isEmpty ? "no reason given" : reasons.reversed().joined(separator: ", "), codes)
    }
}
