internal import Foundation
internal import Glibc

/// Baselines: the speed of this machine's disk and of OpenSSL without swift-raft, measured in the same run as the
/// results that are compared with them.
package struct Floors: Codable, Sendable {
    /// The time to write 4 KiB over zeros that were synced before, and to call fdatasync.
    package var fdatasync: Times.Summary
    /// The time of a round trip of 100 bytes over one TLS connection on loopback.
    package var tlsRoundTrip: Times.Summary
    /// The throughput of one bare TLS stream over loopback, in records of 16 KiB and slices of 128 KiB.
    package var tlsMebibytesPerSecond: Double

    /// - Parameters:
    ///   - directory: A directory on the same disk as the cluster's data.
    ///   - certificate: The path of a node's certificate. `key` and `authority` are the paths of its other PEM files.
    package static func measure(
        in directory: String, certificate: String, key: String, authority: String, streamBytes: Int = 512 << 20
    ) throws -> Floors {
        let tls = try BareTLS.measure(
            .init(certificate: certificate, key: key, authority: authority), streamBytes: streamBytes,
            slice: 128 << 10, roundTrips: 2000, of: 100)
        return Floors(
            fdatasync: try fdatasyncs(directory + "/floor").summary, tlsRoundTrip: tls.roundTrips.summary,
            tlsMebibytesPerSecond: tls.bytesPerSecond / Double(1 << 20))
    }

    private static func fdatasyncs(_ path: String, count: Int = 500) throws -> Times {
        let file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw BenchmarkError("cannot create \(path)") }
        defer {
            close(file)
            unlink(path)
        }
        let page = [UInt8](repeating: 7, count: 4096)
        let zeros = [UInt8](repeating: 0, count: 4096 * count)
        guard pwrite(file, zeros, zeros.count, 0) == zeros.count, fsync(file) == 0 else {
            throw BenchmarkError("cannot write \(path)")
        }
        var times: [Int64] = []
        let clock = ContinuousClock()
        for number in 0..<count {
            let start = clock.now
            guard pwrite(file, page, page.count, off_t(number * page.count)) == page.count, Glibc.fdatasync(file) == 0
            else {
                throw BenchmarkError("cannot sync \(path)")
            }
            times.append((clock.now - start).nanoseconds)
        }
        return Times(times)
    }

    /// The baselines as text, one per line.
    package var text: String {
        """
        baseline: 4 KiB + fdatasync p50 \(shown(fdatasync.p50Milliseconds)) ms, p99 \(shown(fdatasync.p99Milliseconds)) ms
        baseline: TLS round trip p50 \(shown(tlsRoundTrip.p50Milliseconds)) ms, p99 \(shown(tlsRoundTrip.p99Milliseconds)) ms
        baseline: one bare TLS stream \(shown(tlsMebibytesPerSecond)) MiB/s

        """
    }
}
