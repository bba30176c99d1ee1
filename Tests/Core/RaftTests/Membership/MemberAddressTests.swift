import Testing

@testable import Raft

@Suite("Addresses with a part for members")
struct MemberAddressTests {
    @Test("Both parts are checked, and clients get only theirs")
    func parts() {
        let address = MemberAddress("a:1+[::1]:2")
        #expect(address.client == "a:1" && address.peer == "[::1]:2" && address.fault() == nil)
        #expect(LeaderHint(id: 1, address: "a:1+b:2").clientAddress == "a:1")
        for text in ["a:1", "a:+1", "a+b"] { #expect(MemberAddress(text).client == text) }
        for text in ["a:1+", "a:1+2", "a:1+:2", "a:1+b:0", "a:1+a:1", "a:1+b:2+c:3", "a:1+ b:2", "a:x+b:2"] {
            #expect(MemberAddress(text).fault() != nil, "\(text)")
        }
    }

    @Test("A leader records no address that it could not call")
    func changes() {
        var settings = Configuration(id: 1)
        settings.environment.needsPorts = true
        func accepts(_ address: String) -> [Bool] {
            let requests: [ConfigurationRequest] = [
                .membership(.changeAddress(2, to: address)),
                .add(2, address: address, promotedWhenReady: nil, zone: "z"),
            ]
            return requests.map { $0.refusalOfAddress(settings) == nil }
        }
        #expect(accepts("a:1") == [true, true] && accepts("a:1+a:2") == [true, true])
        settings.environment.needsPeerAddresses = true
        #expect(accepts("a:1") == [false, false] && accepts("a:1+a:2") == [true, true])
    }
}
