internal import Foundation

/// Finds the reasons of elections in the logs of `raft serve`.
enum ElectionReasons {
    /// The lines about leaders that were elected after `first`, and about those that stepped down, by time.
    static func lines(in logs: [String], afterTerm first: Int) -> [String] {
        logs.flatMap { $0.split(separator: "\n") }.filter { line in
            // Format: time level term N: text
            let words = line.split(separator: " ", maxSplits: 4)
            guard words.count == 5, words[2] == "term", let term = Int(words[3].dropLast()) else { return false }
            return words[4].hasPrefix("leader (") ? term > first : term >= first && words[4].contains("steps down")
        }.map(String.init).sorted()
    }
}

extension ServerCluster {
    /// What the running nodes have logged about the elections after a term.
    package func electionReasons(afterTerm term: Int) throws -> [String] {
        ElectionReasons.lines(
            in: try running.map { try String(contentsOfFile: $0.log, encoding: .utf8) }, afterTerm: term)
    }
}
