/// A generic type of the standard library whose coding is known.
protocol StandardContainer {
    static var storedForm: StoredShape.Form { get }
    static var contentType: Any.Type { get }
    static var keyType: Any.Type? { get }
}

extension StandardContainer {
    static var keyType: Any.Type? { nil }
}

extension Optional: StandardContainer {
    static var storedForm: StoredShape.Form { .optional }
    static var contentType: Any.Type { Wrapped.self }
}

extension Array: StandardContainer {
    static var storedForm: StoredShape.Form { .list }
    static var contentType: Any.Type { Element.self }
}

extension Set: StandardContainer {
    static var storedForm: StoredShape.Form { .set }
    static var contentType: Any.Type { Element.self }
}

extension Dictionary: StandardContainer {
    static var storedForm: StoredShape.Form { Key.self is any CodingKeyRepresentable.Type ? .dictionary : .pairs }
    static var contentType: Any.Type { Value.self }
    static var keyType: Any.Type? { Key.self }
}
