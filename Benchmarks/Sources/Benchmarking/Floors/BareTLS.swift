internal import CBareTLS

/// A baseline: a bare OpenSSL connection over loopback, with both ends in this process.
package enum BareTLS {
    /// The paths of a node's PEM files.
    package struct Files: Sendable {
        package var certificate: String
        package var key: String
        package var authority: String
    }

    /// Measures first the round trips and then the stream, on one connection.
    static func measure(
        _ files: Files, streamBytes: Int, slice: Int, roundTrips: Int, of pingBytes: Int
    ) throws -> (roundTrips: Times, bytesPerSecond: Double) {
        var times = [UInt64](repeating: 0, count: roundTrips)
        var rate = 0.0
        var reason = [CChar](repeating: 0, count: 300)
        let code = bare_tls_measure(
            files.certificate, files.key, files.authority, UInt64(streamBytes), slice, times.count, pingBytes, &times,
            &rate, &reason, reason.count)
        guard code == 0 else {
            let text = String(decoding: reason.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            throw BenchmarkError("bare TLS: \(text)")
        }
        return (Times(times.map { Int64($0) }), rate)
    }
}
