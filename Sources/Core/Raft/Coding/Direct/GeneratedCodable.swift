/// A type with the attribute `@GeneratedCoding`, which writes this conformance. Do not write it yourself.
@_documentation(visibility: internal)
public protocol GeneratedCodable: Codable {
    /// Whether the program has its own methods of the keyed containers for one of the fields.
    static var hasOverloadedField: Bool { get }
    /// Reads the fields in the order of their names.
    init(fields: inout FieldReader) throws
    /// Writes the fields in the order of their names.
    func write(fields: inout FieldWriter) throws
}
