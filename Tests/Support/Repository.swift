package import Foundation

/// The files of this checkout, wherever the test that reads them lives.
package enum Repository {
    package static let root = URL(filePath: #filePath).appending(path: "../../..").standardized

    package static func file(_ path: String) -> URL { root.appending(path: path) }

    /// The paths below a folder that have one of these endings, in order.
    ///
    /// - Throws: If there is none, because a check of a folder that has moved would otherwise pass.
    package static func paths(under folder: String, endings: [String]) throws -> [String] {
        let all = FileManager.default.enumerator(atPath: file(folder).path)?.allObjects ?? []
        let chosen = all.compactMap { $0 as? String }.filter { path in
            // Build products of a nested package do not belong to the repository.
            !path.contains("/.build/") && endings.contains(where: path.hasSuffix)
        }
        guard !chosen.isEmpty else { throw Unexpected("\(folder) has no file that ends with one of \(endings)") }
        return chosen.sorted().map { "\(folder)/\($0)" }
    }
}
