extension StoreCommand {
    /// Whether the command adds nothing, whatever the state is.
    package var onlyRemoves: Bool {
        switch self {
        case .request(_, let inner): inner.onlyRemoves
        case .delete, .revoke, .compact: true
        case .transaction(let transaction):
            transaction.nested.map(Self.onlyRemoves(in:))
                ?? (transaction.then + transaction.otherwise).allSatisfy { if case .put = $0 { false } else { true } }
        default: false
        }
    }

    private static func onlyRemoves(in transaction: NestedTransaction) -> Bool {
        (transaction.then + transaction.otherwise).allSatisfy { step in
            switch step.kind {
            case .delete, .read: true
            case .transaction(let inner): onlyRemoves(in: inner)
            case .put, .grant: false
            }
        }
    }
}
