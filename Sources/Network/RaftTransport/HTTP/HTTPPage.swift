/// A complete response.
package struct HTTPPage: Sendable {
    package static let json = "application/json"

    package var status: Int
    package var type: String
    /// The allowed method, after a wrong one.
    package var allow: String?
    package var body: [UInt8]

    package init(_ status: Int, _ body: [UInt8], type: String) {
        self.status = status
        self.type = type
        self.body = body
    }

    package init(_ status: Int, _ text: String, type: String = "text/plain; charset=utf-8", allow: String? = nil) {
        self.init(status, Array(text.utf8), type: type)
        self.allow = allow
    }
}
