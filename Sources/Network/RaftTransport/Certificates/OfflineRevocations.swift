package import Raft

/// What a member would revoke if it got some lists: ``RevocationSet`` for tools that work on files.
package struct OfflineRevocations {
    private var set = RevocationSet()
    private let signers: ListSigners

    /// Both texts are PEM. Lists that none of the authorities has signed are ignored.
    package init(lists: String, authorities: [String]) {
        self.init(RevocationList.embedded(in: Array(lists.utf8)), authorities)
    }

    /// - Parameter file: PEM or DER; it need not exist.
    package init(file: String, authorities: [String]) throws(RaftError) {
        var lists: [RevocationList] = []
        if FileStamp(file) != nil { lists = try RevocationList.all(in: SecureFile.read(file, .list), path: file) }
        self.init(lists, authorities)
    }

    private init(_ lists: [RevocationList], _ authorities: [String]) {
        signers = ListSigners(authorities.flatMap(Self.certificates))
        // Files have their own limits.
        set.maximumSerialCount = .max
        set.shared.maximumSerialCount = .max
        set.shared.maximumBytes = .max
        set.add(lists, signedBy: signers)
    }

    /// Says why a node would refuse a file for the lists in it; nil if it would not.
    ///
    /// - Parameter authorities: PEM texts with those that may have signed the lists.
    package static func damage(inPEM bytes: [UInt8], authorities: [String]) -> String? {
        RevocationList.damage(
            in: bytes, besides: RevocationList.embedded(in: bytes), authorities: authorities.flatMap(certificates))
    }

    /// Reads a file of lists, PEM or DER.
    package static func pem(ofListFile path: String) throws(RaftError) -> [UInt8] {
        var text: [UInt8] = []
        for list in try RevocationList.all(in: SecureFile.read(path, .list), path: path) { text += try list.pem().utf8 }
        return text
    }

    package var serials: RevokedSerials { self.set.serials }

    /// The fewest lists that prove all revocations, as PEM.
    package var neededLists: String { String(decoding: set.shared.listText, as: UTF8.self) }

    /// Whether the certificate with which a PEM text begins is revoked, or one above it.
    package func revokes(_ text: String) -> Bool {
        guard let leaf = Self.certificates(in: text).first else { return false }
        return set.refusal(of: signers.chain(from: leaf)) != nil
    }

    private static func certificates(in text: String) -> [X509Certificate] {
        (try? X509Certificate.all(in: Array(text.utf8), path: "", .authority)) ?? []
    }
}
