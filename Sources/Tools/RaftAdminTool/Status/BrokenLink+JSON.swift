extension BrokenLink {
    var json: JSON { .object([.init("from", .number(from.rawValue)), .init("to", .number(to.rawValue))]) }
}
