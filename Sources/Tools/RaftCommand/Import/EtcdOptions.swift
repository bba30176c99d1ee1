internal import ArgumentParser
internal import NIOPosix
internal import Raft
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftTransport

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// How to reach an etcd cluster.
struct EtcdOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Copy the keys of this etcd cluster: the addresses of some members, separated by commas, such as https://a.example:2379.",
            valueName: "endpoints"))
    var etcd: String?
    @Option(
        help: ArgumentHelp(
            "The authorities that have signed the certificates of etcd. Default: those of the operating system.",
            valueName: "file"))
    var etcdCa: String?
    @Option(help: ArgumentHelp("A client certificate for etcd.", valueName: "file")) var etcdCert: String?
    @Option(help: ArgumentHelp("The key of that certificate.", valueName: "file")) var etcdKey: String?
    @Option(
        help: ArgumentHelp(
            "The user to log in as, if etcd has users. The password is read from --etcd-password-file, or from $ETCDCTL_PASSWORD.",
            valueName: "name"))
    var etcdUser: String?
    @Option(help: ArgumentHelp("A file with the password of that user.", valueName: "file"))
    var etcdPasswordFile: String?

    /// The option that needs `--etcd` but was given without it.
    var strayOption: String? {
        guard etcd == nil else { return nil }
        let given = [
            ("--etcd-ca", etcdCa), ("--etcd-cert", etcdCert), ("--etcd-key", etcdKey), ("--etcd-user", etcdUser),
            ("--etcd-password-file", etcdPasswordFile),
        ]
        return given.first { $0.1 != nil }?.0
    }

    func validate() throws {
        if (etcdCert == nil) != (etcdKey == nil) {
            throw ValidationError("--etcd-cert and --etcd-key belong together; give both")
        }
        if etcdPasswordFile != nil, etcdUser == nil {
            throw ValidationError("--etcd-password-file needs --etcd-user")
        }
        if etcd != nil { _ = try parsedEndpoints() }
    }

    private func parsedEndpoints() throws -> [EtcdEndpoint] {
        do throws(RPCStatus) {
            let usesTLS = etcdCa != nil || etcdCert != nil
            let endpoints = try (etcd ?? "").split(separator: ",").map { text throws(RPCStatus) in
                try EtcdEndpoint(ByteText.plain(String(text.trimmed)), isEncrypted: usesTLS)
            }
            guard !endpoints.isEmpty else { throw RPCStatus(.invalidArgument, "no endpoint") }
            return endpoints
        } catch {
            throw ValidationError("--etcd: \(error.message)")
        }
    }

    /// - Parameter timeout: the timeout for each step of connecting to a member.
    func client(timeout: Duration) throws -> EtcdClient {
        let endpoints = try parsedEndpoints()
        var tls: ExternalTLSContext?
        if endpoints.contains(where: \.isEncrypted) {
            do throws(RaftError) {
                var own: (file: String, key: String)?
                if let etcdCert, let etcdKey { own = (ByteText.plain(etcdCert), ByteText.plain(etcdKey)) }
                tls = try ExternalTLSContext(ca: etcdCa.map(ByteText.plain), certificate: own, protocolName: "h2")
            } catch {
                throw Failure(.usage, "etcd: \(error.message)")
            }
        }
        return EtcdClient(
            endpoints: endpoints, tls: tls, user: try user(), on: MultiThreadedEventLoopGroup.singleton,
            timeout: timeout)
    }

    private func user() throws(Failure) -> EtcdClient.User? {
        guard let etcdUser else { return nil }
        var password = Console.environment("ETCDCTL_PASSWORD")
        if let path = etcdPasswordFile.map(ByteText.plain) {
            password = try PlainFile.text(path)
            while let last = password?.last, last.isNewline { password?.removeLast() }
        }
        guard let password, !password.isEmpty else {
            throw Failure(
                .usage, "no password for \(etcdUser); set ETCDCTL_PASSWORD, or name a file with --etcd-password-file")
        }
        return EtcdClient.User(name: ByteText.plain(etcdUser), password: password)
    }
}
