internal import ArgumentParser
package import RaftTransport

/// The flags for a separate listener for members.
package struct PeerFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Accept members here instead of at --listen. The address of each member then has two parts, for clients and for members: a.example:7001+a.example:7002.  [RAFT_PEER_LISTEN]",
            valueName: "host:port"))
    var peerListen: String?
    @Option(
        help: ArgumentHelp(
            "The node's certificate among members. Default: --cert.  [RAFT_PEER_CERT]", valueName: "file"))
    var peerCert: String?
    @Option(help: ArgumentHelp("The key of --peer-cert.  [RAFT_PEER_KEY]", valueName: "file"))
    var peerKey: String?
    @Option(help: ArgumentHelp("The authorities of members. Default: --ca.  [RAFT_PEER_CA]", valueName: "file"))
    var peerCa: String?
    @Option(help: ArgumentHelp("Their revocation lists. Default: --crl.  [RAFT_PEER_CRL]", valueName: "file"))
    var peerCrl: String?
    @Flag(
        help:
            "Accept members at --listen, too, while a running cluster moves to --peer-listen or back.  [RAFT_PEERS_ON_BOTH=1]"
    )
    var peersOnBoth = false

    package init() {}

    package func listener(_ values: ServeValues) throws(Failure) -> PeerListener? {
        let listen = values.optional(peerListen, "--peer-listen")
        var listener = PeerListener(
            listen: listen ?? "", certificate: values.optional(peerCert, "--peer-cert"),
            key: values.optional(peerKey, "--peer-key"), ca: values.optional(peerCa, "--peer-ca"),
            crl: values.optional(peerCrl, "--peer-crl"))
        listener.acceptsMembersOnBoth = try values.flag(peersOnBoth, "--peers-on-both")
        guard let listen else {
            guard listener != PeerListener(listen: "") else { return nil }
            throw Failure(
                .usage,
                "--peer-cert, --peer-key, --peer-ca, --peer-crl and --peers-on-both have no effect without --peer-listen; add it"
            )
        }
        try MembersArgument.checkAddress(listen, "--peer-listen")
        guard (listener.certificate == nil) == (listener.key == nil) else {
            throw Failure(.usage, "--peer-cert and --peer-key belong together; give both")
        }
        return listener
    }
}
