internal import COpenSSL
internal import Raft

/// A file, and its state just before it was read.
struct WatchedFile: Sendable {
    let path: String
    let stamp: FileStamp?
}

/// Reads every file that ``TLSFiles`` and its rules name. A file that cannot be read keeps its earlier contents.
struct TLSReading {
    private(set) var contents: TLSContents
    private(set) var watched: [WatchedFile] = []
    private(set) var problems: [String] = []
    /// Whether the identities file, or a file that it names, could not be read.
    private(set) var lacksRules = false
    /// When each list of a changed file becomes valid, loaded or not.
    var listDates: [Int64] { changedLists.map(\.lastUpdate) }
    private var changedLists: [RevocationList] = []
    private var listsInCAFile: [RevocationList] = []
    private let files: TLSFiles

    init(_ files: TLSFiles, after old: TLSContents = TLSContents(), readsPair: Bool = true) {
        self.files = files
        contents = old
        if readsPair {
            read(files.certificate, files.key) { new throws(RaftError) in new.pair = try Self.pair(files) }
        }
        readAuthorities(files.ca)
        if let path = files.crl { readLists(path, after: old) }
        if let file = files.identities { readRules(file, after: old) }
    }

    /// Adds the lists in the files to those that are known, also if a file is refused, and takes the latest ones from there.
    mutating func merge(with revocations: inout RevocationSet, and kept: [UInt8] = []) {
        let valid = changedLists.filter { $0.lastUpdate <= UTC.now }
        // An authority may have arrived after its list.
        let inUse = (contents.lists?.all ?? []).filter { list in !valid.contains { $0 === list } }
        let keptLists = revocations.unverified.lists + RevocationList.embedded(in: kept)
        let signers = ListSigners(contents.signers, and: kept, revocations.shared.text)
        revocations.add(valid + inUse + listsInCAFile + keptLists, signedBy: signers)

        func unverified(_ lists: [RevocationList]) -> [RevocationList] {
            lists.filter { signers.signer(of: $0) == nil }
        }
        let ofCAFile = unverified(listsInCAFile)
        let ofListFile = unverified(valid + inUse)
        revocations.unverified.update(inFiles: ofCAFile + ofListFile, earlier: unverified(keptLists))
        revocations.skippedLists =
            SkippedLists.wronglySigned(ofCAFile, in: files.ca, authorities: contents.authorities)
            + SkippedLists.wronglySigned(ofListFile, in: files.crl ?? "", authorities: contents.authorities)
        revocations.skippedLists += SkippedLists.ignoredHolds(inCAFile: listsInCAFile, inListFile: valid + inUse)
        contents.renewals = revocations.shared.entries.map(\.list)
    }

    /// - Throws: ``RaftError/Code/transport`` for the first file that could not be read.
    func complete() throws(RaftError) -> TLSContents {
        if let problem = problems.first { throw RaftError(.transport, problem) }
        return contents
    }

    private mutating func read(
        _ paths: String..., isRequired: Bool = true, body: (inout TLSContents) throws(RaftError) -> Void
    ) {
        watched += paths.map { WatchedFile(path: $0, stamp: FileStamp($0)) }
        do { try body(&contents) } catch { if isRequired { problems.append(error.message) } }
    }

    private mutating func readAuthorities(_ path: String) {
        var lists: [RevocationList] = []
        read(path) { new throws(RaftError) in
            let bytes = try SecureFile.read(path, .authority)
            lists = RevocationList.embedded(in: bytes)
            let authorities = try X509Certificate.all(in: bytes, path: path, .authority)
            if let damage = RevocationList.damage(in: bytes, besides: lists, authorities: authorities) {
                throw RaftError(.transport, "CA file \(path) \(damage)")
            }
            new.authorities = authorities
        }
        listsInCAFile = lists
    }

    private mutating func readLists(_ path: String, after old: TLSContents) {
        var lists: [RevocationList] = []
        read(path) { new throws(RaftError) in
            let bytes = try SecureFile.read(path, .list)
            let hash = SHA256.hash(bytes)
            guard hash != old.lists?.hash else { return }
            lists = try RevocationList.all(in: bytes, path: path)
            for inUse in old.lists?.all ?? [] { try inUse.checkReplacement(among: lists, path: path, now: UTC.now) }
            new.lists = (lists, hash)
        }
        changedLists = lists
    }

    private mutating func readRules(_ file: IdentityFile, after old: TLSContents) {
        let problemCount = problems.count
        defer { lacksRules = problems.count > problemCount }
        read(file.path) { new throws(RaftError) in
            let text = SavedText.repairedText(try SecureFile.read(file.path, .identities))
            // A failed copy leaves an empty file, which would lift every scope.
            guard !text.isEmpty || !old.rules.namesAuthorities else {
                throw RaftError(
                    .transport, "identities file \(file.path) is empty; to remove all its lines, leave a comment in it")
            }
            new.rules = try IdentityRules(text, of: file)
            let lines = text.split(whereSeparator: \.isNewline).map { line in
                line.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }.joined(separator: " ")
            }
            new.ruleLines = Set(lines.filter { !$0.isEmpty })
        }
        // The old rules may stay in use, so their files are read too.
        let (needed, inUse) = (contents.rules.authorityFiles, old.rules.authorityFiles)
        contents.authorityFiles = old.authorityFiles.filter { inUse.contains($0.key) }
        for path in needed.union(inUse).sorted() {
            read(path, isRequired: needed.contains(path)) { new throws(RaftError) in
                let lowest = X509Certificate.lowestAuthorities(in: try X509Certificate.read(path, .ruleAuthority))
                guard !lowest.isEmpty else {
                    throw RaftError(
                        .transport,
                        "authority file \(path) holds no issuing authority; give the issuer's certificate in \(file.path)"
                    )
                }
                new.authorityFiles[path] = lowest.map(Authority.init)
            }
        }
        // A scope without its authority would restrict nothing.
        if !needed.isSubset(of: contents.authorityFiles.keys) {
            (contents.rules, contents.ruleLines) = (old.rules, old.ruleLines)
            problems.append("not loaded: \(file.path)")
        }
        guard let path = file.otherCA else { return }
        read(path, isRequired: false) { new throws(RaftError) in
            new.otherNames = Set(try X509Certificate.read(path, .authority).compactMap(\.commonName))
        }
    }

    private static func pair(_ files: TLSFiles) throws(RaftError) -> (chain: [X509Certificate], key: PrivateKey) {
        let chain = try X509Certificate.read(files.certificate, .certificate)
        let key = try PrivateKey(file: files.key)
        defer { ERR_clear_error() }
        guard X509_check_private_key(chain[0].pointer, key.pointer) == 1 else {
            throw RaftError(
                .transport,
                "key \(files.key) does not belong to certificate \(files.certificate); give the pair that was issued together"
            )
        }
        return (chain, key)
    }
}

extension RaftError {
    init(problems: [String]) { self.init(.transport, problems.abridged(to: 6).joined(separator: "; ")) }
}

extension [String] {
    /// Keeps a text about many files or lines short enough for a status.
    func abridged(to limit: Int) -> [String] { count > limit ? prefix(limit) + ["and \(count - limit) more"] : self }
}
