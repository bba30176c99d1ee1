/// Tries what Swift does not promise on types whose answers are known, before it is used on those of a program. It only reads.
package enum CompilerCheck {
    private struct Record<Value> {
        var flag = false
        var values: [Value] = []
        weak var link: Base?
        let name = ""
    }

    private class Base { var first: UInt8 = 1 }
    private final class Derived: Base { var second = 2 }

    private enum Choice<Value> {
        case some([Value])
        case other
    }

    private enum Key: CaseIterable { case a, b, c }
    private actor Callee {}

    /// Why no node may start; nil if all is as expected.
    package static let refusal = isCompilerTested ? nil : firstDifference.map(text)

    static func text(_ subject: String) -> String {
        "this version of Swift has changed \(subject), on which swift-raft relies; update swift-raft, or build with Swift 6.3"
    }

    /// Later checks rely on earlier ones.
    static var firstDifference: String? {
        guard _typeName(Duration.self) == "Swift.Duration", _getSuperclass(Derived.self) == Base.self else {
            return "the descriptions of types"
        }
        guard knowsKinds, knowsProperties, knowsOffsets else { return "the reflection of properties" }
        guard knowsCases else { return "the layout of enums" }
        return callsIsolatedClosures ? nil : "how an isolated closure is called"
    }

    private static var knowsKinds: Bool {
        let types: [Any.Type] = [
            Base.self, Record<Int>.self, Key.self, Int?.self, (Int, Int).self, (any Encodable).self,
        ]
        return types.map { TypeField.Kind(of: $0) } == [
            .object, .structure, .enumeration, .optional, .tuple, .existential,
        ]
    }

    private static var knowsProperties: Bool {
        let fields = TypeField.all(of: Record<Int>.self)
        guard fields.map(\.name) == ["flag", "values", "link", "name"], fields[1].type == [Int].self else {
            return false
        }
        return fields.map(\.isVariable) == [true, true, true, false]
            && fields.map(\.isStrong) == [true, true, false, true]
            && TypeField.all(of: Derived.self).map(\.name) == ["first", "second"]
    }

    private static var knowsOffsets: Bool {
        let object = Derived()
        let assumed = Unmanaged.passUnretained(object).toOpaque() + TypeField.offset(ofProperty: 1, in: Derived.self)
        return withUnsafeMutablePointer(to: &object.second) { UnsafeMutableRawPointer($0) == assumed }
            && TypeField.offset(ofProperty: 1, in: Record<Int>.self) == MemoryLayout<Record<Int>>.offset(of: \.values)
    }

    private static var knowsCases: Bool {
        let cases = TypeField.all(of: Choice<Int>.self)
        guard cases.map(\.name) == ["some", "other"], cases[0].type == [Int].self, cases[1].type == Void.self else {
            return false
        }
        let tags: [[UInt8]] = Key.allCases.map { key in withUnsafeBytes(of: key) { Array($0) } }
        return tags == [[0], [1], [2]] && TypeField.all(of: Key.self).map(\.name) == ["a", "b", "c"]
    }

    private static var callsIsolatedClosures: Bool {
        let callee = Callee()
        let body: (isolated Callee, Int) -> Bool = { $0 === callee && $1 == 7 }
        guard MemoryLayout.size(ofValue: body) == MemoryLayout<(Callee, Int) -> Bool>.size else { return false }
        return unsafeBitCast(body, to: ((Callee, Int) -> Bool).self)(callee, 7)
    }
}
