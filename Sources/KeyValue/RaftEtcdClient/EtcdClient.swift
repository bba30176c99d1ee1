package import NIOCore
internal import Raft
internal import RaftEtcd
package import RaftTransport

/// Finds a member of an etcd cluster that answers.
package final class EtcdClient: Sendable {
    package struct User: Sendable {
        package var name: String
        package var password: String
        package init(name: String, password: String) {
            self.name = name
            self.password = password
        }
    }

    private let endpoints: [EtcdEndpoint]
    private let tls: ExternalTLSContext?
    private let user: User?
    private let group: any EventLoopGroup
    private let timeout: Duration
    /// The position of the endpoint to try first.
    private let next = Locked(0)

    /// - Parameters:
    ///   - endpoints: at least one.
    ///   - tls: needed if an endpoint is encrypted.
    ///   - timeout: the timeout for each step of an attempt.
    package init(
        endpoints: [EtcdEndpoint], tls: ExternalTLSContext?, user: User?, on group: any EventLoopGroup,
        timeout: Duration
    ) {
        precondition(!endpoints.isEmpty, "a client of etcd needs at least one endpoint")
        self.endpoints = endpoints
        self.tls = tls
        self.user = user
        self.group = group
        self.timeout = timeout
    }

    /// Connects to the first member that answers, in the order of the endpoints. After a lost connection, the next
    /// endpoint comes first.
    ///
    /// - Parameter probe: a call that a useful member answers, for example one that needs a leader.
    /// - Throws: the reason of each endpoint, with the code of the last one. A wrong user or password ends the search,
    ///   so that etcd sees only one attempt.
    package func connect(
        _ probe: (EtcdConnection) async throws(RPCStatus) -> Void
    ) async throws(RPCStatus) -> EtcdConnection {
        var reasons: [String] = []
        var code = RPCStatus.Code.unavailable
        for _ in endpoints {
            let endpoint = next.withLock { position in
                defer { position = (position + 1) % endpoints.count }
                return endpoints[position]
            }
            do throws(RPCStatus) {
                let connection = try await EtcdConnection.open(
                    to: endpoint, tls: tls, on: group.next(), timeout: timeout)
                do throws(RPCStatus) {
                    try await logIn(connection)
                    do throws(RPCStatus) { try await probe(connection) } catch { throw explained(error) }
                    return connection
                } catch {
                    connection.close()
                    throw error
                }
            } catch {
                // Some reasons begin with the endpoint already.
                let prefix = "\(endpoint): "
                reasons.append(error.message.hasPrefix(prefix) ? error.message : prefix + error.message)
                code = error.code
                if error.code == .cancelled || error.code == .unauthenticated || error.code == .permissionDenied {
                    break
                }
            }
        }
        throw RPCStatus(code, reasons.joined(separator: "; "), wasSent: false)
    }

    private func logIn(_ connection: EtcdConnection) async throws(RPCStatus) {
        guard let user else { return }
        do throws(RPCStatus) {
            try await connection.authenticate(user: user.name, password: user.password, timeout: timeout)
        } catch {
            // Like other clients, continue without a user.
            if error.code == EtcdError.authenticationOff.code { return }
            // Etcd calls this an invalid argument.
            guard error.code == .invalidArgument else { throw error }
            throw RPCStatus(.unauthenticated, error.message)
        }
    }

    private func explained(_ error: RPCStatus) -> RPCStatus {
        switch error.code {
        // Etcd calls a missing user an invalid argument.
        case .invalidArgument where user == nil:
            RPCStatus(.unauthenticated, "\(error.message); if it has users, log in as one")
        // The user was accepted, so this member only does not know the token yet.
        case .unauthenticated: RPCStatus(.unavailable, error.message)
        default: error
        }
    }
}
