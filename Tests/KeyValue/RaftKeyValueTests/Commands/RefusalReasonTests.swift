import RaftKeyValue
import Testing

@Suite("Reasons to refuse a command")
struct RefusalReasonTests {
    private static let released: [RefusalReason: String] = [
        .noLease(7): "there is no lease 7: it has ended, or never was; grant another one, and put the key with that",
        .leaseExists(.max): "there already is a lease 18446744073709551615; choose another id",
        .keyAbsent: "a key to update does not exist; set it with a value and without keeping its lease",
        .duplicateKey(.puts): "two puts of one key in one list of a transaction; leave one of them out",
        .duplicateKey(.changes): "two changes of one key in one list of a transaction; leave one of them out",
        .duplicateKey(.putAndDelete):
            "a put and a delete of one key in one list of a transaction; leave one of them out",
    ]

    @Test("They are stored as the releases stored them, and a text that only quotes one is none")
    func format() {
        for (reason, text) in Self.released {
            #expect(reason.encoded == text && RefusalReason(decoding: text) == reason)
            let quote = "the key \"\(text)\" is too long"
            #expect(RefusalReason(decoding: quote) == .other(quote))
        }
    }

    @Test("An output gives its reason as a value")
    func outputs() {
        let reasons: [RefusalReason] = [
            .denied(AccessDenied("u", "write")), .accessChange(.noUser), .noSpace(quota: 5), .noCaller, .other("no"),
        ]
        for reason in reasons {
            let output = StoreOutput(.refused(reason.encoded))
            #expect(output == .refused(reason) && output.lacksCaller == (reason == .noCaller))
        }
        #expect(StoreOutput(.granted(lease: 1)) == .result(.granted(lease: 1)))
    }
}
