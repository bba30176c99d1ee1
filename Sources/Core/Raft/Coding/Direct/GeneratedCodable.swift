/// A type with the attribute `@GeneratedCoding`, which writes this conformance. Do not write it yourself.
@_documentation(visibility: internal)
public protocol GeneratedCodable: Codable {
    /// Reads the fields in the order of their names.
    init(fields: inout FieldReader) throws
    /// Writes the fields in the order of their names.
    func write(fields: inout FieldWriter) throws
}
