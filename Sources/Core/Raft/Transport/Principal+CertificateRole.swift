extension Principal {
    /// Every role that a certificate can have. ``Role`` lacks the later ones, because programs switch over it.
    package enum CertificateRole: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
        case peer, client
        case clientRead = "client-read"
        case admin, metrics
        /// Reads the status and the settings of a cluster, but none of its data.
        case observer
        /// Makes and reads snapshots.
        case backup

        package init(_ role: Role) {
            self =
                switch role {
                case .peer: .peer
                case .client: .client
                case .clientRead: .clientRead
                case .admin: .admin
                case .metrics: .metrics
                }
        }

        package var description: String { rawValue }

        /// What a program sees: the role with the fewest rights, if ``Role`` lacks this one.
        var role: Role {
            switch self {
            case .peer: .peer
            case .client: .client
            case .clientRead: .clientRead
            case .admin: .admin
            case .metrics, .observer, .backup: .metrics
            }
        }
    }
}
