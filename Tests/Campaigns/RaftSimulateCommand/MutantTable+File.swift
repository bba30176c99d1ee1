import ArgumentParser
import Foundation
import RaftCampaigns

extension MutantTable {
    /// Reads the table from the sources that this program was built from, so that it matches the patches in the program.
    static func read() throws -> MutantTable {
        let root = URL(filePath: #filePath).appending(path: "../../../..").standardized
        do {
            return try MutantTable(text: String(contentsOf: root.appending(path: path), encoding: .utf8))
        } catch let failure as Failure {
            throw ValidationError(failure.description)
        } catch {
            throw ValidationError("\(path) cannot be read in \(root.path); run `.ci/campaigns/mutants --build` again")
        }
    }
}
