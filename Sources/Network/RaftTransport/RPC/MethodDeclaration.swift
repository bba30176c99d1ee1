/// What Protos/services says about a method.
package struct MethodDeclaration: Sendable {
    package enum Kind: Sendable {
        case unary
        /// Messages in both directions.
        case stream
    }

    package let method: Method
    package let kind: Kind
    /// The full names of the messages.
    package let request: String
    package let response: String

    package init(method: Method, kind: Kind, request: String, response: String) {
        self.method = method
        self.kind = kind
        self.request = request
        self.response = response
    }
}
