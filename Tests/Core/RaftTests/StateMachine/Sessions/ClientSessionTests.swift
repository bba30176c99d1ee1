import Testing

@testable import Raft

@Suite("The numbers of a client's session")
struct ClientSessionTests {
    @Test("They are those of SessionNumbers, in whatever order the answers come", arguments: 1...5)
    func likeSessionNumbers(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var (session, model) = (ClientSession(SessionID(1), random: 0), SessionNumbers(SessionID(1)))
        var (open, widest): ([UInt64], UInt64) = ([], 0)
        for _ in 1...5000 {
            if session.hasRoom(maximumOpen: ClientSession.capacity), open.isEmpty || random.next() % 3 > 0 {
                let request = session.next()
                #expect(request == model.next())
                open.append(request.sequence)
                widest = max(widest, request.sequence - request.lowestUnanswered + 1)
            } else {
                let sequence = open.remove(at: Int(random.next() % UInt64(open.count)))
                for number in [sequence, sequence, 0, .max] { session.answered(number) }
                model.answered(sequence)
            }
            #expect(session.lowestUnanswered == model.lowestUnanswered && session.openCount == model.openCount)
        }
        #expect(widest == 2 * ClientSession.capacity)
    }
}
