/// The tokens of a large ``CBORIndex``, of which only a few pages are in memory.
///
/// A page is a fixed number of tokens. It can be made again from its own bytes and from the tokens of the containers that begin in
/// it and end in a later one. Decoders mostly read in order, so each page is made about once.
final class TokenPages {
    typealias Token = CBORIndex.Token

    static var pageSize: Int { 256 }
    /// Pages that share a slot replace each other.
    private static var slotCount: Int { 64 }

    private let bytes: ArraySlice<UInt8>
    /// Where the bytes of each page begin.
    private var offsets: [Int]
    /// By their places, the containers that end in a later page.
    private var spanning: [Int: Token] = [:]
    /// The number of the page in each slot.
    private let slots = FixedBuffer(repeating: -1, count: slotCount)
    private let tokens = FixedBuffer(repeating: Token.null, count: slotCount * pageSize)

    var capacity: Int { Self.slotCount * Self.pageSize + spanning.capacity }

    init(_ bytes: ArraySlice<UInt8>) {
        self.bytes = bytes
        offsets = [bytes.startIndex]
    }

    func beginPage(at offset: Int) { offsets.append(offset) }

    /// Stores the token of a container that ends in a later page.
    func keep(_ token: Token, at place: Int) { spanning[place] = token }

    @inline(__always)
    func token(at place: Int) -> Token {
        let page = place / Self.pageSize
        if slots[page % Self.slotCount] != page { load(page) }
        return tokens[place % (Self.slotCount * Self.pageSize)]
    }

    @inline(never)
    private func load(_ page: Int) {
        let end = page + 1 < offsets.count ? offsets[page + 1] : bytes.endIndex
        let made = CBORIndex.page(of: bytes[offsets[page]..<end], firstPlace: page * Self.pageSize, spanning: spanning)
        let slot = page % Self.slotCount
        for place in 0..<made.count { tokens[slot * Self.pageSize + place] = made[place] }
        slots[slot] = page
    }
}
