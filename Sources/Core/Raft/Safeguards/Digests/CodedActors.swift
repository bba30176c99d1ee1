/// The actors of a group. It encodes the same in every release that can apply the group's log.
package protocol CodedActors: Encodable {
    var messageTypes: [Any.Type] { get }

    /// Visits each actor, with a name such as `account "ann"`, in no particular order.
    func forEachActor(_ visit: (_ name: String, _ state: any Encodable) -> Void) throws
}
