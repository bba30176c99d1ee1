import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// What the programs of a release wrote, and a ledger of what their clients were told.
///
/// Most are the directories of three killed members, with snapshots and later entries, and a backup.
enum RecordedData: String, CaseIterable {
    case server, application, hosts, actors, bundles, work, revocation, nodes, witness
    /// It uses the archive of `server`, so it is recorded after that.
    case outputs

    /// The oldest release with such an archive; nil if only that of the last release is kept. Those of 0.1.0 and 0.2.0 have
    /// another form.
    var firstRelease: String? {
        switch self {
        case .server, .application, .hosts: "0.3.0"
        case .actors, .bundles: "0.4.0"
        case .work, .revocation: "0.5.0"
        case .nodes, .witness: "0.8.0"
        case .outputs: nil
        }
    }

    /// Runs the programs under test, and writes an archive into `folder`.
    func record(in folder: String) async throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let archive = Archive(of: self, in: folder)
        switch self {
        case .server: try await RecordedServer.record(archive)
        case .application: try await RecordedApplication.record(archive)
        case .hosts: try await RecordedHosts.record(archive)
        case .actors: try await RecordedActors.record(archive)
        case .bundles: try await RecordedBundles.record(archive)
        case .work: try await RecordedWork.record(archive)
        case .revocation: try await RecordedRevocation.record(archive)
        case .nodes: try await RecordedNodes.record(archive)
        case .witness: try await RecordedWitness.record(archive)
        case .outputs: try await RecordedOutputs.record(in: folder)
        }
    }

    /// Starts the programs under test on the archive in `folder`, with new addresses.
    func verify(in folder: String) async throws {
        let archive = Archive(of: self, in: folder)
        switch self {
        case .server: try await RecordedServer.verify(archive)
        case .application: try await RecordedApplication.verify(archive)
        case .hosts: try await RecordedHosts.verify(archive)
        case .actors: try await RecordedActors.verify(archive)
        case .bundles: try await RecordedBundles.verify(archive)
        case .work: try await RecordedWork.verify(archive)
        case .revocation: try await RecordedRevocation.verify(archive)
        case .nodes: try await RecordedNodes.verify(archive)
        case .witness: try await RecordedWitness.verify(archive)
        case .outputs: try await RecordedOutputs.verify(in: folder)
        }
    }

    struct Archive {
        private let path: String
        /// The archives of 0.3.0 have no reports, and only the server's has a backup.
        let isComplete: Bool

        init(of data: RecordedData, in folder: String) {
            (path, isComplete) = ("\(folder)/\(data).tar.gz", !folder.hasSuffix("/0.3.0"))
        }

        func pack(_ files: String, _ ledger: some Encodable, of directory: TemporaryDirectory) async throws {
            try directory.write(ledger, to: "ledger.json")
            try await directory.shell("tar -czf \"$ARCHIVE\" --sparse --owner=0 --group=0 ledger.json \(files)", path)
        }

        func unpack<Ledger: Decodable>(into directory: TemporaryDirectory) async throws -> Ledger {
            try await directory.shell("tar -xzf \"$ARCHIVE\"", path)
            return try directory.read("ledger.json")
        }
    }
}

extension TemporaryDirectory {
    func write(_ value: some Encodable, to name: String) throws {
        try JSONEncoder().encode(value).write(to: URL(filePath: file(name)))
    }

    func read<Value: Decodable>(_ name: String) throws -> Value {
        try JSONDecoder().decode(Value.self, from: Data(contentsOf: URL(filePath: file(name))))
    }

    func shell(_ script: String, _ archive: String = "") async throws {
        let ending = try await RaftProgram.shell(script, environment: ["ARCHIVE": archive], in: path)
        try #require(ending.code == 0, "\(script): \(ending.errors)")
    }

    /// Waits for the first regular backup in the folder `backups`, and copies it to the file `backup`.
    func keepBackup() async throws {
        try await eventually("there is a backup", limit: .seconds(180)) {
            let names = try FileManager.default.contentsOfDirectory(atPath: file("backups"))
            guard let name = names.filter({ $0.hasSuffix(".snapshot") }).min() else { return false }
            try FileManager.default.copyItem(atPath: file("backups/" + name), toPath: file("backup"))
            return true
        }
    }
}
