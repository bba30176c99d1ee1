import RaftApplication

/// Sets a timer for each reminder, and asks for an effect when it fires.
struct Reminders: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable {
        case set(String, after: Duration)
        case cancel(String)
        case setMany(Int)
        /// Its timer sets itself again for the same moment, so many times.
        case spin(Int)
    }
    typealias Effect = String

    private(set) var fired: [String] = []
    private(set) var times: [LeaderTime] = []
    private var spinCount = 0

    mutating func apply(_ command: Command, in context: inout Context) -> Int {
        times.append(context.now)
        switch command {
        case .set(let text, let delay): context.setTimer(text, after: delay)
        case .cancel(let text): context.cancelTimer(text)
        case .setMany(let count): for number in 0..<count { context.setTimer("\(number)", after: .seconds(1)) }
        case .spin(let count):
            spinCount = count
            context.setTimer("spin", after: .zero)
        }
        return context.pendingEffectCount
    }

    mutating func fire(_ text: String, in context: inout Context) {
        fired.append(text)
        guard text == "spin" else {
            context.request(text)
            return
        }
        spinCount -= 1
        if spinCount > 0 { context.setTimer(text, at: LeaderTime(sinceEpoch: .zero)) }
    }
}
