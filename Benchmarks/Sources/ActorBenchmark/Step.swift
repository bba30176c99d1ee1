internal import Foundation
internal import RaftRuntime

/// A part of the ``Table``, which runs in a process of the build that it measures.
///
/// So that this program can be built with 0.4.0, it uses only the public interface of that release.
struct Step: Codable {
    enum Work: Codable {
        case host(id: UInt64)
        case call(hosts: [Int32], seconds: Double)
        case fill(Crowd)
        case resume(Crowd, seconds: Double, makesSnapshots: Bool)
    }

    let site: Site
    let work: Work

    var arguments: [String] {
        get throws { ["step", String(decoding: try JSONEncoder().encode(self), as: UTF8.self)] }
    }

    /// Prints the figures as JSON.
    func perform() async throws {
        let figures: Figures
        switch work {
        case .host(let id): return try await Remote(site: site).serve(NodeID(id))
        case .call(let hosts, let seconds):
            figures = try await Remote(site: site).measure(hosts: hosts, for: .seconds(seconds))
        case .fill(let crowd): figures = try await crowd.fill(at: site)
        case .resume(let crowd, let seconds, let makesSnapshots):
            figures = try await crowd.measure(at: site, for: .seconds(seconds), makesSnapshots: makesSnapshots)
        }
        FileHandle.standardOutput.write(try JSONEncoder().encode(figures))
    }
}

extension Step {
    init(json: String) throws { self = try JSONDecoder().decode(Step.self, from: Data(json.utf8)) }
}
