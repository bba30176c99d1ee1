import Foundation
import RaftActors

/// A program that is not deterministic, for tests with processes. With `HOSTS=1` it is a service of actors.
///
/// Each roll gives `FACE`, or else the id of the process. `VERSION` makes it another release.
@main
enum LoadedDice {
    static func main() async {
        if setting("HOSTS") == nil { await Table.main() } else { await Casino.main() }
    }
}

private func setting(_ name: String) -> Int? { ProcessInfo.processInfo.environment[name].flatMap { Int($0) } }

private let face = setting("FACE") ?? Int(ProcessInfo.processInfo.processIdentifier)
private let release = UInt32(setting("VERSION") ?? 1)

// MARK: Nodes

struct Table: NodeProgram, Codable {
    enum Command: ReplicatedCommand, Codable { case roll }
    struct Last: Query {
        func answer(from table: Table) -> Int { table.last }
    }
    var last = 0

    mutating func apply(_ command: Command, at id: LogID) -> Int {
        last = face
        return last
    }

    static var commands: [any ParsableCommand.Type] { [Roll.self, Show.self] }

    static func configure(options: inout NodeOptions<Table>, node: inout Configuration) {
        options.clients.allowCommands()
        options.clients.allow(Last.self)
        node.applicationVersion = release
    }

    struct Roll: AsyncParsableCommand {
        func run() async throws {
            print(try await withClusterClient(Table.self) { try await $0.write(.roll, timeout: .seconds(5)) })
        }
    }

    struct Show: AsyncParsableCommand {
        func run() async throws { print(try await withClusterClient(Table.self) { try await $0.query(Last()) }) }
    }
}

// MARK: Actors

struct Dice: ReplicatedActor {
    static let kind = "dice"
    static let messages: [any ActorMessage<Self>.Type] = [Roll.self, Tell.self, Put.self]
    static let queries: [any ActorQuery<Self>.Type] = [Show.self]
    var last = 0

    struct Roll: ActorMessage {
        static let name = "roll"
        func apply(to dice: inout Dice) -> Int {
            dice.last = face
            return dice.last
        }
    }
    struct Tell: ActorMessage {
        static let name = "tell"
        var receiver: String
        func apply(to dice: inout Dice, in context: inout Dice.Context) { context.send(Put(face: 6), to: receiver) }
    }
    struct Put: ActorMessage {
        static let name = "put"
        var face: Int
        func apply(to dice: inout Dice) { dice.last = face }
    }
    struct Show: ActorQuery {
        static let name = "show"
        func answer(from dice: Dice) -> Int { dice.last }
    }
}

enum Casino: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Dice.self]
    static let groupCount = 2
    static var version: UInt32 { release }
    static func allows(_ call: ActorCall) -> Bool { true }
}
