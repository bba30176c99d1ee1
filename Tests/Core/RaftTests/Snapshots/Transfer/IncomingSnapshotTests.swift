import Testing

@testable import Raft

@Suite("An incoming snapshot")
struct IncomingSnapshotTests {
    @Test(
        "Chunks are accepted in order; for a repeated one or one after a gap the sender learns the next offset")
    func order() {
        var receiver = IncomingSnapshot()
        let snapshot = manifest(7, 4)
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 2, upTo: 4)) == .ask(from: 0))
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 0, upTo: 2)) == .write(begins: true))
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 0, upTo: 2)) == .ask(from: 2))
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 4, upTo: 6)) == .ask(from: 2))
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 2, upTo: 4)) == .write(begins: false))
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 4, upTo: 6)) == .write(begins: false))
    }

    @Test("Two snapshots are never mixed, even if they end with the same entry")
    func twoSnapshots() {
        var receiver = IncomingSnapshot()
        let (first, second) = (manifest(7, 4, number: 1), manifest(7, 4, number: 2))
        #expect(receiver.take(piece(of: first, term: 5)) == .write(begins: true))
        #expect(receiver.take(piece(of: second, term: 5, from: 3, upTo: 6)) == .ask(from: 0))
        #expect(receiver.take(piece(of: second, term: 5)) == .write(begins: true))
        #expect(receiver.take(piece(of: first, term: 5, from: 3, upTo: 6)) == .ask(from: 0))
        #expect(receiver.take(piece(of: second, term: 5, from: 3, upTo: 6)) == .write(begins: false))
    }

    @Test("Only the snapshot with the highest term and index continues")
    func highest() {
        var receiver = IncomingSnapshot()
        #expect(receiver.take(piece(of: manifest(7, 4), term: 5)) == .write(begins: true))
        #expect(receiver.take(piece(of: manifest(6, 4, number: 2), term: 5)) == .drop)
        #expect(receiver.take(piece(of: manifest(9, 4, number: 3), term: 4)) == .drop)
        #expect(receiver.take(piece(of: manifest(6, 4, number: 4), term: 6)) == .write(begins: true))
        #expect(receiver.id == manifest(6, 4, number: 4).id)
    }

    @Test("A leader that sends a snapshot itself replaces the newer one of a neighbour that it has given up")
    func givenUp() {
        func carried(_ request: SnapshotRequest) -> SnapshotRequest {
            var request = request
            request.relay = 3
            return request
        }
        var receiver = IncomingSnapshot()
        #expect(receiver.take(carried(piece(of: manifest(9, 4, number: 2), term: 5))) == .write(begins: true))
        #expect(receiver.take(carried(piece(of: manifest(7, 4, number: 3), term: 5))) == .drop, "another neighbour's")
        #expect(receiver.take(piece(of: manifest(7, 4), term: 4)) == .drop, "of an old leader")
        #expect(receiver.take(piece(of: manifest(7, 4), term: 5)) == .write(begins: true))
        #expect(receiver.take(piece(of: manifest(7, 4), term: 5, from: 3, upTo: 6)) == .write(begins: false))
        #expect(
            receiver.take(piece(of: manifest(6, 4, number: 4), term: 5)) == .drop, "its own snapshots only get newer")
    }

    @Test("A new leader continues the same snapshot where the previous one stopped")
    func nextLeader() {
        var receiver = IncomingSnapshot()
        let snapshot = manifest(7, 4)
        #expect(receiver.take(piece(of: snapshot, term: 5, leader: 2)) == .write(begins: true))
        #expect(receiver.take(piece(of: snapshot, term: 6, leader: 3)) == .ask(from: 3))
        #expect(receiver.take(piece(of: snapshot, term: 6, leader: 3, from: 3, upTo: 6)) == .write(begins: false))
    }

    @Test("After a transfer ends, the next one begins from the start; the end of another snapshot has no effect")
    func end() {
        var receiver = IncomingSnapshot()
        let snapshot = manifest(7, 4)
        _ = receiver.take(piece(of: snapshot, term: 5))
        receiver.end(manifest(7, 4, number: 2).id)
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 3, upTo: 6)) == .write(begins: false))
        receiver.end(snapshot.id)
        #expect(receiver.id == nil)
        #expect(receiver.take(piece(of: snapshot, term: 5, from: 3, upTo: 6)) == .ask(from: 0))
    }

    @Test("An empty state is sent as one empty chunk")
    func empty() {
        var receiver = IncomingSnapshot()
        let snapshot = manifest(7, 4, bytes: [])
        #expect(receiver.take(piece(of: snapshot, term: 5, upTo: 0)) == .write(begins: true))
    }
}
