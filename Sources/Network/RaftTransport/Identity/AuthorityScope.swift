/// A line of an ``IdentityFile`` that says which roles some authorities may issue. Pure.
struct AuthorityScope: Hashable, Sendable {
    let line: Int
    let authorities: [AuthorityName]
    private var roles: Set<CertificateRole> = []
    /// Whether they may also issue the identity of any rule that names them.
    private var followsRules = false

    init(_ fields: IdentityLine) throws(IdentityLine.Problem) {
        // A misspelt name would leave an intermediate with the wider scope of its root.
        guard !fields.has("authority") else {
            throw .init("a name does not identify an authority; with issues=, use authority-file= or authority-key=")
        }
        try fields.allow(["authority-file", "authority-key", "issues"])
        line = fields.number
        authorities = try fields.authorities()
        guard !authorities.isEmpty else { throw .init("issues= needs authority-file= or authority-key=") }
        let list = try fields.only("issues").value
        guard list != "none" else { return }
        for word in list.split(separator: ",", omittingEmptySubsequences: false) {
            if word == "rules" {
                followsRules = true
            } else if let role = CertificateRole(rawValue: String(word)) {
                roles.insert(role)
            } else {
                throw .init("issues= takes none, or a list of \(IdentityRule.roleNames), rules; not \"\(word)\"")
            }
        }
    }

    /// - Parameter isNamedByRule: whether the identity comes from a rule that names this authority.
    func allows(_ principal: Principal, isNamedByRule: Bool) -> Bool {
        roles.contains(principal.certificateRole) || (followsRules && isNamedByRule)
    }
}
