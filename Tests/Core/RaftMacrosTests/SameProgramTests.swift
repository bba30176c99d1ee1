#if Macros
    import Foundation
    import TestSupport
    import Testing

    @testable import CodingTests
    @testable import Raft
    @testable import RaftSimulation

    private struct PlainShop: StateMachine, Codable {
        var state = Plain.State()

        mutating func apply(_ command: Plain.Command, at id: LogID) -> Plain.Command {
            if case .place(let order) = command { state.orders[order.id] = order }
            return command
        }
    }

    private struct MarkedShop: StateMachine, Codable {
        var state = Marked.State()

        mutating func apply(_ command: Marked.Command, at id: LogID) -> Marked.Command {
            if case .place(let order) = command { state.orders[order.id] = order }
            return command
        }
    }

    @Suite("The attribute is no change of a program", .heavy)
    struct SameProgramTests {
        private func fingerprint(_ value: some Encodable) -> StateFingerprint {
            let fingerprinter = Fingerprinter()
            fingerprinter.add(value, as: "")
            return fingerprinter.fingerprint
        }

        /// Without NaN and paths, so that a cluster accepts them and stores the same.
        private func commands(count: Int) throws -> [Plain.Command] {
            var random = RandomValues(seed: 1)
            return try (0..<count).map { _ in try random.command() }.filter { command in
                guard let bytes = try? encoded(command, as: .command) else { return false }
                return bytes == (try? encoded(read(Plain.Command.self, as: .command, from: bytes[...]), as: .command))
            }
        }

        private func marked(_ command: Plain.Command) throws -> Marked.Command {
            try Marked.Command(decoding: encoded(command, as: .command)[...])
        }

        @Test("Digests, fingerprints and JSON are equal")
        func forms() throws {
            for plain in try commands(count: 200) {
                let marked = try marked(plain)
                #expect(CodedValue.digest(of: marked) == CodedValue.digest(of: plain))
                #expect(fingerprint(marked) == fingerprint(plain))
                #expect(ReplyPairs.hash(of: marked) == ReplyPairs.hash(of: plain))
                let json = try CodedValue.json(plain, style: .readable)
                #expect(try CodedValue.json(marked, style: .readable) == json)
                #expect(
                    (try? CodedValue.message(CodedValue.value(Marked.Command.self, fromJSON: json)))
                        == (try? CodedValue.message(CodedValue.value(Plain.Command.self, fromJSON: json))))
            }
        }

        @Test("The outlines of the releases are equal")
        func outlines() {
            let plain = ReleaseOutline(machine: PlainShop.self, initial: PlainShop(), version: 1, build: "plain")
            let marked = ReleaseOutline(machine: MarkedShop.self, initial: MarkedShop(), version: 1, build: "marked")
            #expect(marked.objections(to: plain.encoded) == [] && plain.objections(to: marked.encoded) == [])
            let same = ReleaseOutline(machine: MarkedShop.self, initial: MarkedShop(), version: 1, build: "plain")
            #expect(same.isSame(as: plain.encoded))
        }

        @Test("A cluster in which only some members have it matches every seal and snapshot")
        func mixedCluster() throws {
            let cluster = try TestCluster(
                from: TestRelease(version: 1) { PlainShop() }, to: TestRelease(version: 1) { MarkedShop() })
            let commands = try commands(count: 60)
            for member in [1, 2] as [NodeID] {
                try cluster.upgrade(member)
                for command in commands {
                    let output = try cluster.write(marked(command))
                    #expect(try CodedValue.message(output) == CodedValue.message(command))
                }
                try cluster.restart(cluster.leader())
            }
            try cluster.advance(by: .seconds(5))
            #expect(try cluster.query { $0.state.orders.count } > 10)
        }
    }
#endif
