/// Tells a misspelled variable of ours from the variables of a platform or a program, which may begin with `RAFT_` too.
///
/// Names are compared word by word, so that `RAFT_PEER_URL` does not count as `RAFT_PEER_CRL`.
package enum VariableSpelling {
    /// The variables of this process that have a value.
    package static var namesInUse: [String] {
        Console.variableNames.filter { Console.setting(Console.environment($0)) != nil }
    }

    /// Refuses a name that resembles one of `ours`.
    ///
    /// - Parameter flagged: those of `ours` whose flag is given.
    package static func check(_ names: [String], against ours: [String], flagged: Set<String> = []) throws(Failure) {
        for name in names.sorted() where !all.contains(name) {
            let given = words(name)
            guard given.first?.first == "R", !isOfKubernetes(name) else { continue }
            // A script may well set ours from its own, as in `RAFT_BACKUP=$RAFT_BACKUP_DIR`.
            let unset = ours.filter { !names.contains($0) && !flagged.contains($0) }
            let meant = ours.first { isTypo(given, of: words($0)) } ?? unset.first { isExtension(given, of: words($0)) }
            guard let meant else { continue }
            throw Failure(
                .usage,
                "\(ByteText.shown(Array(name.utf8))) is not a setting; did you mean \(meant)? If the variable is your own, rename or unset it"
            )
        }
    }

    /// Kubernetes sets variables such as `RAFT_PORT` and `RAFT_BACKUP_SERVICE_HOST` for each service.
    static func isOfKubernetes(_ name: String) -> Bool {
        let words = name.split(separator: "_")
        return words.contains("PORT") || words.suffix(2) == ["SERVICE", "HOST"]
    }

    static let ofClients = ["RAFT_CONTEXT", "RAFT_CODED_JSON"]

    private static let all = Set(SettingTable.sections.flatMap { $0.settings }.map(\.variable) + ofClients)
    private static let endings: Set = ["FILE", "PATH", "DIR", "DIRECTORY", "FOLDER", "CMD", "COMMAND"]

    private static func words(_ name: String) -> [String] {
        name.uppercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.map(String.init)
    }

    private static func isExtension(_ given: [String], of ours: [String]) -> Bool {
        given.dropLast().elementsEqual(ours) && given.last.map(endings.contains) == true
    }

    private static func isTypo(_ given: [String], of ours: [String]) -> Bool {
        if given.joined() == ours.joined() || given.sorted() == ours.sorted() { return true }
        // A slip in the prefix brings no new letter; a name such as `RIFT_ZONE` is another program's.
        guard given.count == ours.count, given[0].allSatisfy({ ours[0].contains($0) }),
            SimilarName.distance(given[0], ours[0]) <= 1
        else { return false }
        return zip(given, ours).dropFirst().allSatisfy { isSlip($0, of: $1, mayAbbreviate: ours.count > 2) }
    }

    private static func isSlip(_ word: String, of ours: String, mayAbbreviate: Bool) -> Bool {
        let stem = zip(word, ours).prefix { $0 == $1 }.count
        // IDENTITY for IDENTITIES, or MAXIMUM for MAX.
        if stem >= 7 || (mayAbbreviate && stem >= 3 && stem == min(word.count, ours.count)) { return true }
        // A short word with another first letter is another word: URL and CRL, GRACE and TRACE.
        guard ours.count >= 6 || ours.prefix(2).contains(where: { $0 == word.first }) else { return false }
        return SimilarName.distance(word, ours) <= (ours.count >= 7 ? 2 : 1)
    }
}
