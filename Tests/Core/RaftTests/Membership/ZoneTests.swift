import Testing

@testable import Raft

@Suite("The names and the settings of zones")
struct ZoneTests {
    @Test(
        "Spellings do not make two zones",
        arguments: [
            ("paris", "Paris"), ("eu-west-1a", "EU_West1A"), ("new york", "NewYork"), ("\"rome\"", "rome"),
            ("straße", "STRASSE"), ("z\u{FC}rich", "Zu\u{308}rich"), ("rack-1-2", "rack 1.2"),
        ])
    func same(a: String, b: String) { #expect(ZoneID(a) == ZoneID(b)) }

    @Test("Different names do", arguments: [("eu-1a", "eu-1b"), ("rack-1-12", "rack-11-2"), ("-", "_")])
    func different(a: String, b: String) { #expect(ZoneID(a) != ZoneID(b)) }

    @Test(
        "A comment is no part of a zone", arguments: ["rome  # site 3", "rome #3", "rome# site", "#rome", "rome ; a"])
    func comment(name: String) {
        #expect(MemberText.fault(ofZone: name)?.contains("contains a comment") == true)
        #expect(ClusterConfiguration.fault(ofZone: name) == nil, "a record of an earlier release stays readable")
        #expect(MemberText.fault(ofZone: "rack#3") == nil)
    }

    @Test(
        "Only a setting that names another zone than the remembered one has changed",
        arguments: [("a", "A", .remembered), ("a", "b", .changed), (nil, "b", .changed), ("a", nil, .new)]
            as [(String?, String?, ZoneSetting)])
    func setting(earlier: String?, zone: String?, expected: ZoneSetting) {
        var settings = Configuration(id: 1)
        settings.zone = zone
        #expect(ZoneSetting(settings, remembered: ZoneSetting.fingerprint(of: earlier)) == expected)
        #expect(ZoneSetting(settings, remembered: nil) == .new)
    }

    @Test("A peer that connects again counts for its zone only when it has said that it has not moved")
    func reconnects() throws {
        let desk = try Places.leader([2: "a", 3: "b"], voters: [1, 2, 3], policy: .init(durableZones: 2))
        desk.step([.streamEnded(3, LeaderRulesTests.stream(3), reason: "test")])
        desk.step([.streamStarted(3, StreamID(33)), .command("a")])
        desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk), Places.acknowledges(3, desk)])
        #expect(Places.progress(3, desk).matchIndex == 4 && desk.commitIndex == 3)
        desk.step([Places.beats(3, desk)])
        #expect(desk.commitIndex == 4)
    }
}
