package import Raft

/// A dictionary with a value for each node of a simulated cluster.
///
/// Node ids are small numbers from 1, so it uses an array. It is read after every event, and avoids hashing.
package struct NodeTable<Value> {
    private var places: [Value?] = []

    package subscript(_ id: NodeID) -> Value? {
        @inline(__always) get {
            let place = Int(clamping: id.rawValue)
            return place < places.count ? places[place] : nil
        }
        @inline(__always) _modify {
            let place = Int(id.rawValue)
            if place >= places.count { places += Array(repeating: nil, count: place + 1 - places.count) }
            yield &places[place]
        }
    }

    package subscript(_ id: NodeID, default value: @autoclosure () -> Value) -> Value {
        get { self[id] ?? value() }
        _modify {
            if self[id] == nil { self[id] = value() }
            yield &self[id]!
        }
    }
}
