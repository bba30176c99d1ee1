internal import CProtobufC

/// The fields of a message, with their names, as protobuf-c describes them.
struct MessageShape: @unchecked Sendable {
    // @unchecked: the descriptions are constants of the program.
    private let description: UnsafePointer<ProtobufCMessageDescriptor>

    /// - Parameter initialize: the generated function, such as `etcd__range_request__init`.
    init<Message>(_ initialize: (UnsafeMutablePointer<Message>?) -> Void) {
        let message = UnsafeMutablePointer<Message>.allocate(capacity: 1)
        defer { message.deallocate() }
        initialize(message)
        // Every message begins with a pointer to its description.
        description = UnsafeRawPointer(message).load(as: UnsafePointer<ProtobufCMessageDescriptor>.self)
    }

    private init(_ description: UnsafePointer<ProtobufCMessageDescriptor>) { self.description = description }

    struct Field {
        fileprivate let description: UnsafePointer<ProtobufCFieldDescriptor>

        enum Kind {
            case signed, unsigned, small, flag, text, bytes
            case choice
            case message(MessageShape)
        }

        var number: UInt32 { description.pointee.id }
        var name: String { String(cString: description.pointee.name) }
        var isRepeated: Bool { description.pointee.label == PROTOBUF_C_LABEL_REPEATED }

        /// Nil for a type that no message here has.
        var kind: Kind? {
            switch description.pointee.type {
            case PROTOBUF_C_TYPE_INT64: .signed
            case PROTOBUF_C_TYPE_UINT64: .unsigned
            case PROTOBUF_C_TYPE_UINT32: .small
            case PROTOBUF_C_TYPE_BOOL: .flag
            case PROTOBUF_C_TYPE_STRING: .text
            case PROTOBUF_C_TYPE_BYTES: .bytes
            case PROTOBUF_C_TYPE_ENUM: .choice
            case PROTOBUF_C_TYPE_MESSAGE:
                description.pointee.descriptor.map {
                    .message(MessageShape($0.assumingMemoryBound(to: ProtobufCMessageDescriptor.self)))
                }
            default: nil
            }
        }

        private var choices: UnsafeBufferPointer<ProtobufCEnumValue> {
            guard let choices = description.pointee.descriptor?.assumingMemoryBound(to: ProtobufCEnumDescriptor.self)
            else { return UnsafeBufferPointer(start: nil, count: 0) }
            return UnsafeBufferPointer(start: choices.pointee.values, count: Int(choices.pointee.n_values))
        }

        func name(ofChoice number: UInt64) -> String? {
            choices.first { $0.value == Int32(truncatingIfNeeded: number) }.map { String(cString: $0.name) }
        }

        func choice(named name: String) -> UInt64? {
            choices.first { String(cString: $0.name) == name }.map { UInt64(UInt32(bitPattern: $0.value)) }
        }
    }

    private var fields: UnsafeBufferPointer<ProtobufCFieldDescriptor> {
        UnsafeBufferPointer(start: description.pointee.fields, count: Int(description.pointee.n_fields))
    }

    func field(_ number: UInt32) -> Field? { find { $0.id == number } }

    /// Finds a field by its name, or by the same name in camel case.
    func field(named name: [UInt8]) -> Field? {
        guard let first = name.first, var field = description.pointee.fields else { return nil }
        let end = field + Int(description.pointee.n_fields)
        while field < end {
            if let own = field.pointee.name, own.pointee == first, Self.isName(name, of: own) {
                return Field(description: field)
            }
            field += 1
        }
        return nil
    }

    private func find(_ isWanted: (ProtobufCFieldDescriptor) -> Bool) -> Field? {
        guard let position = fields.firstIndex(where: isWanted), let start = fields.baseAddress else { return nil }
        return Field(description: start + position)
    }

    /// Compares without allocating: a body can have a million fields.
    private static func isName(_ name: [UInt8], of field: UnsafePointer<CChar>) -> Bool {
        func matches(isCamelCase: Bool) -> Bool {
            var own = UnsafeRawPointer(field).assumingMemoryBound(to: UInt8.self)
            var place = 0
            while own.pointee != 0 {
                var letter = own.pointee
                if isCamelCase, letter == 0x5F, own[1] != 0 {
                    own += 1
                    letter = own.pointee >= 0x61 ? own.pointee - 0x20 : own.pointee
                }
                guard place < name.count, name[place] == letter else { return false }
                place += 1
                own += 1
            }
            return place == name.count
        }
        return matches(isCamelCase: false) || matches(isCamelCase: true)
    }
}
