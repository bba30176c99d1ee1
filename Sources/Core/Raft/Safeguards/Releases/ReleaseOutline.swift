/// What all releases of a program must agree on: initial states, migrations, and the shapes of what is stored. Pure.
///
/// The comparison skips initial states above 64 KiB, and kinds and messages of actors that are no longer listed. The
/// initial state of an application or a plain state machine is compared on a single node, but not on a host of many
/// groups.
package struct ReleaseOutline: @unchecked Sendable {
    // @unchecked: the types are only looked at, and their initial states are kept as bytes.

    /// The part that is stored, and sent to other hosts. Subjects are named like `message use of quota`.
    struct Record: Codable, Equatable {
        var version: UInt32
        var build: String
        /// These come from 0.5.0, and stay while a probe fails.
        var shapes: [String: ReflectedShape] = [:]
        /// Nil in a record of 0.5.0.
        var storedShapes: [String: StoredShape]? = [:]
        /// The versions, in order.
        var migrations: [String: [UInt32]] = [:]
        /// Before the first migration, and after each.
        var initialStates: [String: [[UInt8]]] = [:]
        /// What is wrong whatever the earlier release was.
        var flaws: [String: String] = [:]
        /// For each message that an earlier version has lacked, the version after that one. Nil if there is none.
        var firstVersions: [String: UInt32]?
        /// The other shapes that messages and replies have had, oldest first. Each has the version that followed it. Nil if
        /// there is none.
        var earlierShapes: [String: [KeptShape]]?
        /// Nil if the code cannot be identified, or another start might learn more about the types.
        var origin: ShapeOrigin?
        /// What earlier releases have recorded for the subjects whose probes have failed, oldest first. Nil if there is nothing.
        var keptShapes: [String: [KeptShape]]?
        /// The ``StateMachine/appliesMembersFromVersion``; the greatest number for never. Nil in a record of 0.8.0.
        var membersVersion: UInt32?
    }

    struct KeptShape: Codable, Equatable {
        var version: UInt32
        var shape: StoredShape
    }

    /// What a start on a data directory knows before it looks at any type.
    package struct Start {
        /// Identifies the program with its shared libraries; nil if that is not possible.
        let code: UInt64?
        /// The outline of the last start.
        let earlier: [UInt8]?

        package init(code: UInt64? = nil, earlier: [UInt8]? = nil) {
            self.code = code
            self.earlier = earlier
        }
    }

    /// The changes of a state at new versions of the program.
    package struct Migrations<State> {
        let versions: [UInt32]
        let run: (inout State, _ after: UInt32, _ through: UInt32) -> Void

        package init(
            to versions: [UInt32] = [],
            run: @escaping (inout State, _ after: UInt32, _ through: UInt32) -> Void = { _, _, _ in }
        ) {
            self.versions = versions
            self.run = run
        }
    }

    /// A reason against a start.
    package struct Objection: Equatable, Sendable {
        package let text: String
        /// False if other checks find the cases in which it does harm.
        package var isDecisive = true
    }

    /// If false, no decoder is examined, so the types of the program stay unchecked.
    @TaskLocal package static var mayFork = true
    package static let remedyForChange =
        "Keep the type, and add optional properties without a value, or a migration. If stored values and replies keep their meaning, set acceptsChangedReplay"
    private static let maximumStateBytes = 64 << 10
    private static let maximumKeptShapeCount = 8

    /// Why some types are unchecked, without repetitions.
    package private(set) var probeFailures: [String] = []
    private(set) var record: Record
    private let code: UInt64?
    private var types: [String: Any.Type] = [:]
    private var messages: [String] = []
    /// Whether the library makes the initial states, and restores them from snapshots at any time.
    private(set) var isOfActors = false

    /// - Parameter initial: the state before the first command; nil if each group has its own.
    package init<Machine: StateMachine>(
        machine _: Machine.Type, initial: Machine?, version: UInt32, build: String, start: Start = Start()
    ) {
        self.init(version: version, build: build, start: start) { $0.add(machine: initial, migrations: Migrations()) }
    }

    /// - Parameter describe: adds the program's types.
    package init(version: UInt32, build: String, start: Start, describe: (inout ReleaseOutline) -> Void) {
        record = Record(version: version, build: build)
        code = start.code
        describe(&self)
        addShapes(after: start.earlier.flatMap(Self.record))
    }

    package var encoded: [UInt8] { (try? CodedValue.message(record)) ?? [] }

    /// An outline with only the version and the shapes.
    var encodedShapes: [UInt8] {
        (try? CodedValue.message(Record(version: record.version, build: "", storedShapes: record.storedShapes))) ?? []
    }

    /// Whether the other outline says the same. An update of a shared library alone makes no new program.
    package func isSame(as other: [UInt8]) -> Bool {
        guard var other = Self.record(other) else { return false }
        other.origin = record.origin
        return other == record
    }

    /// Whether that start has left the comparison of some types to a later one.
    package static func hasDeferredChecks(_ outline: [UInt8]) -> Bool { record(outline)?.hasDeferredChecks ?? false }

    // MARK: Describing

    private static let machine = "the state"
    private static let output = "the output"

    package mutating func add<Machine: StateMachine>(machine: Machine?, migrations: Migrations<Machine>) {
        add(Machine.Command.self, as: "the command")
        // Sessions store outputs, and the leader sends them to other members and to clients.
        if OutputCodec<Machine.Output>.found != nil { types[Self.output] = Machine.Output.self }
        add(migrations, as: Self.machine)
        record.membersVersion = Machine.appliesMembersFromVersion ?? .max
        guard Machine.sessions != .kept, Machine.makesSnapshots else { return }
        add(Machine.self, as: Self.machine)
        guard let machine, let state = machine as? any Codable, TypeShape.isIndependentCopy(state) else { return }
        // It may write its snapshots in another way.
        guard add(initial: machine, migrations, as: Self.machine) != nil, let fault = machine.snapshotFault else {
            return
        }
        record.flaws[Self.machine] = "the initial state cannot be saved and read back: \(fault)"
    }

    /// - Parameter migrated: returns the state of a new actor after all migrations.
    package mutating func add<State: Encodable>(
        actor kind: String, initial: State, migrations: Migrations<State>, migrated: () -> State
    ) {
        let subject = "the state of \(kind)"
        isOfActors = true
        add(State.self, as: subject)
        add(migrations, as: subject)
        if let fault = add(initial: initial, migrations, as: subject) {
            record.flaws[subject] = "\(subject) cannot be saved and read back: \(fault)"
        } else if let path = Self.difference(migrated(), migrated())?.path {
            record.initialStates[subject] = nil
            record.flaws[subject] =
                "\(subject) begins with another \(path) each time; set it in a message, from context.random or context.now"
        }
    }

    package mutating func add(message: Any.Type, reply: Any.Type, named name: String, to kind: String) {
        let subject = Self.subject(ofMessage: name, to: kind)
        messages.append(subject)
        add(message, as: subject)
        // Sessions, idempotency keys and messages between actors store replies.
        add(reply, as: Self.subject(ofReplyTo: subject))
    }

    package mutating func add(_ type: Any.Type, as subject: String) {
        guard type is any Codable.Type, type != Never.self else { return }
        types[subject] = type
    }

    private mutating func add(_ migrations: Migrations<some Any>, as subject: String) {
        let (versions, own) = (Set(migrations.versions).sorted(), record.version)
        record.migrations[subject] = versions
        guard let wrong = versions.first(where: { $0 == 0 || $0 > own }) else { return }
        record.flaws["the migrations of \(subject)"] =
            "\(subject) has a migration to version \(wrong), which would never run; the program has version \(own)"
    }

    /// Returns why the state cannot be saved and read back; nil if it can.
    private mutating func add<State>(initial: State, _ migrations: Migrations<State>, as subject: String)
        -> String?
    {
        var (state, stages, reached) = (initial, [[UInt8]](), UInt32(0))
        for version in [0] + (record.migrations[subject] ?? []) {
            migrations.run(&state, exchange(&reached, with: version), version)
            guard let coded = state as? any Codable else { return nil }
            do { stages.append(try CodedValue.state(coded)) } catch { return CodedValue.reason(error) }
        }
        if stages.allSatisfy({ $0.count <= Self.maximumStateBytes }) { record.initialStates[subject] = stages }
        return nil
    }

    // MARK: Shapes

    private mutating func addShapes(after earlier: Record?) {
        record.origin = code.map { ShapeOrigin(code: $0, types: types) }
        if let earlier, let origin = record.origin, origin == earlier.origin {
            record.storedShapes = earlier.storedShapes
            record.keptShapes = earlier.keptShapes
            record.flaws.merge(earlier.flaws.filter { $0.key.hasPrefix(Self.lostProperty) }) { own, _ in own }
            return
        }
        let subjects = types.sorted { $0.key < $1.key }
        let findings = DecoderProbe.examine { probe in
            subjects.map { subject, type in
                let shape =
                    subject == Self.output
                    ? ShapeBuilder.shape(ofOutput: type, probe) : ShapeBuilder.shape(of: type, probe)
                return (subject, shape, probe.takeFailures())
            }
        }
        for (subject, shape, failures) in findings {
            record.storedShapes?[subject] = shape
            for failure in failures where !probeFailures.contains(failure.text) { probeFailures.append(failure.text) }
            let mayLearnMore = failures.contains { !$0.isLasting }
            if mayLearnMore { record.origin = nil }
            guard let earlier, !failures.isEmpty else { continue }
            keepShapes(of: subject, from: earlier, beside: shape)
            if mayLearnMore, earlier.version <= record.version { record.shapes[subject] = earlier.shapes[subject] }
        }
        // After a failure that may pass, each further question would only wait again.
        if findings.allSatisfy({ $0.2.allSatisfy(\.isLasting) }) { addLostProperties() }
    }

    private static let lostProperty = "the property "

    private mutating func addLostProperties() {
        let subjects = types.sorted { $0.key < $1.key }
        let own = subjects.filter {
            $0.key.hasPrefix(Self.machine) || Self.isMessage($0.key) || $0.value is any ReplicatedCommand.Type
        }
        let findings = DecoderProbe.examine { probe in
            let search = LostProperties(programTypes: own.map { $0.value }, probe)
            let roots = subjects.flatMap { $0.key == Self.output ? OutputForm(of: $0.value).codedTypes : [$0.value] }
            return roots.flatMap(search.flaws)
        }
        for (name, text) in findings { record.flaws[Self.lostProperty + name] = text }
    }

    /// Leaves out a shape that this program is known not to fit. If it starts all the same, that change is intended.
    private mutating func keepShapes(of subject: String, from earlier: Record, beside own: StoredShape) {
        var kept: [KeptShape] = []
        for candidate in earlier.allShapes(of: subject) where candidate.shape != own && !kept.contains(candidate) {
            if obstacles(from: candidate, to: own).isEmpty { kept.append(candidate) }
        }
        guard !kept.isEmpty else { return }
        // The oldest may be the only complete one.
        if kept.count > Self.maximumKeptShapeCount { kept.remove(at: 1) }
        record.keptShapes = (record.keptShapes ?? [:]).merging([subject: kept]) { $1 }
    }

    // MARK: New messages

    package static func subject(ofMessage name: String, to kind: String) -> String { "message \(name) of \(kind)" }
    package static func subject(ofReplyTo message: String) -> String { "the reply to \(message)" }
    static func isMessage(_ subject: String) -> Bool { subject.hasPrefix("message ") }
    /// Whether it is a message or the reply to one.
    static func isSent(_ subject: String) -> Bool { isMessage(subject) || subject.hasPrefix("the reply to ") }

    /// Learns from another outline which messages are new, and which messages and replies have changed. ``ReaderRules``
    /// keep them out of the log while the service can go back to that release.
    package mutating func noteNewMessages(since other: [UInt8]) {
        guard let other = Self.record(other), other.version <= record.version else { return }
        var versions = record.firstVersions ?? [:]
        // A second build of a version that is still held may add messages too.
        let next = other.version < record.version ? other.version + 1 : record.version
        for subject in messages {
            guard let first = other.lists(subject) ? other.firstVersions?[subject] : next else { continue }
            versions[subject] = max(versions[subject] ?? 0, first)
        }
        record.firstVersions = versions.isEmpty ? nil : versions

        var shapes = record.earlierShapes ?? [:]
        for (subject, own) in record.storedShapes ?? [:] where Self.isSent(subject) {
            var found = (shapes[subject] ?? []) + (other.earlierShapes?[subject] ?? [])
            if let shape = other.storedShapes?[subject] { found.append(KeptShape(version: next, shape: shape)) }
            // Of the builds of one version, the oldest can decode the least.
            let oldest = Dictionary(found.filter { $0.shape != own }.map { ($0.version, $0) }) { first, _ in first }
            let kept = oldest.values.sorted { $0.version < $1.version }.suffix(Self.maximumKeptShapeCount)
            shapes[subject] = kept.isEmpty ? nil : Array(kept)
        }
        record.earlierShapes = shapes.isEmpty ? nil : shapes
    }

    // MARK: Comparing

    /// The flaws of this program. One that has already run with them gets no decisive objection, unless it loses a property.
    ///
    /// - Parameters:
    ///   - earlier: what has last run on this data; nil if that is not known.
    ///   - hasData: whether anything has.
    package func flaws(after earlier: [UInt8]?, hasData: Bool) -> [Objection] {
        let known = earlier.flatMap(Self.record)?.flaws
        return record.flaws.sorted { $0.key < $1.key }.map { subject, text in
            let isNew = known.map { $0[subject] == nil } ?? !hasData
            return Objection(text: text, isDecisive: isNew || subject.hasPrefix(Self.lostProperty))
        }
    }

    /// Why this program and another one would not keep the same states. A later version has made that comparison itself.
    ///
    /// - Returns: nil if the bytes are no outline.
    package func objections(to other: [UInt8]) -> [Objection]? {
        guard let other = Self.record(other) else { return nil }
        // A program's own initial state may depend on its arguments, and it must always be able to start again.
        let isSame = other.version == record.version && other.build == record.build && !isOfActors
        // The build does not cover shared libraries, and the last start may have failed to examine a type.
        let hasSameShapes = isSame && code != nil && other.origin?.code == code
        guard other.version <= record.version, !hasSameShapes else { return [] }
        var found: [Objection] = []
        for (subject, earlier) in other.migrations.sorted(by: { $0.key < $1.key }) where !isSame {
            guard let own = record.migrations[subject]?.filter({ $0 <= other.version }) else { continue }
            if let version = Set(own).symmetricDifference(earlier.filter { $0 <= other.version }).min() {
                let fault = own.contains(version) ? "is new, and needs a version above \(other.version)" : "is missing"
                found.append(Objection(text: "the migration of \(subject) to version \(version) \(fault)"))
            } else if let text = changeOfInitialState(of: subject, since: other, stageCount: own.count + 1) {
                found.append(Objection(text: text))
            }
        }
        let changes = DecoderProbe.examine { probe in
            types.keys.sorted().map { ($0, changesOfShape(of: $0, since: other, probe)) }
        }
        for (subject, texts) in changes { found += texts.map { Objection(text: "in \(subject), \($0)") } }
        if let own = record.membersVersion, let earlier = other.membersVersion, own != earlier,
            min(own, earlier) <= other.version
        {
            let remedy =
                earlier <= other.version ? "keep it at \(earlier)" : "it needs a version above \(other.version)"
            found.append(Objection(text: "appliesMembersFromVersion has changed; \(remedy)"))
        }
        found += messages.compactMap { changeOfVoidReply(to: $0, since: other) }
        if other.version == record.version { found += messages.compactMap { forgottenVersion(of: $0, since: other) } }
        return found
    }

    /// A `Void` reply has no shape.
    private func changeOfVoidReply(to message: String, since other: Record) -> Objection? {
        let reply = Self.subject(ofReplyTo: message)
        guard other.storedShapes?[message] != nil, other.lists(reply) != record.lists(reply) else { return nil }
        let change = record.lists(reply) ? "is no longer Void" : "has become Void"
        return Objection(text: "\(reply) \(change); add a message with another name")
    }

    /// Only a warning, because all hosts may be restarted together, or the version may not be in use yet.
    private func forgottenVersion(of message: String, since other: Record) -> Objection? {
        guard let own = record.storedShapes?[message], let earlierShapes = other.storedShapes else { return nil }
        if let earlier = earlierShapes[message] {
            let fits = ShapeComparison.obstacles(from: earlier, to: own, mayBeEarlier: false).isEmpty
            let hasGrown = !ShapeComparison.obstacles(from: own, to: earlier, mayBeEarlier: false).isEmpty
            guard fits, hasGrown else { return nil }
        }
        return Objection(
            text:
                "\(message) is new or has grown, but the version is still \(record.version), so the earlier build cannot read a log that holds it; raise `version`, unless that one is not in use yet",
            isDecisive: false)
    }

    private func changesOfShape(of subject: String, since other: Record, _ probe: DecoderProbe) -> [String] {
        guard let own = record.storedShapes?[subject] else { return [] }
        var found: [String] = []
        if let reflected = other.shapes[subject], let type = types[subject] as? any Codable.Type {
            found = reflected.obstacles(for: type, mayBeEarlier: other.version == record.version, probe)
        }
        for earlier in other.allShapes(of: subject) {
            found += obstacles(from: earlier, to: own).filter { [found] in !found.contains($0) }
        }
        return found
    }

    private func obstacles(from earlier: KeptShape, to own: StoredShape) -> [String] {
        guard earlier.version <= record.version else { return [] }
        return ShapeComparison.obstacles(from: earlier.shape, to: own, mayBeEarlier: earlier.version == record.version)
    }

    private func changeOfInitialState(of subject: String, since other: Record, stageCount: Int) -> String? {
        guard let type = types[subject] as? any Codable.Type, let own = record.initialStates[subject],
            let earlier = other.initialStates[subject]
        else { return nil }
        for (new, old) in zip(own, earlier).prefix(stageCount) where new != old {
            guard let new = try? CodedValue.state(type, from: new) else { continue }
            do {
                guard let found = Self.difference(new, try CodedValue.state(type, from: old)) else { continue }
                return "\(subject) begins with \(found.path) = \(found.own) instead of \(found.other)"
            } catch {
                return isOfActors ? "\(subject) cannot be read: \(CodedValue.reason(error))" : nil
            }
        }
        return nil
    }

    private static func difference(_ a: some Encodable, _ b: some Encodable) -> (
        path: String, own: String, other: String
    )? {
        guard let own = try? CodedDigest(of: a, keepsParts: true),
            let other = try? CodedDigest(of: b, keepsParts: true),
            let found = own.firstDifference(from: other)
        else { return nil }
        return (found.path.isEmpty ? "value" : String(found.path.drop { $0 == "." }), found.own, found.other)
    }

    static func record(_ bytes: [UInt8]) -> Record? {
        try? CodedValue.message(Record.self, from: bytes, isStrict: false)
    }
}

extension ReleaseOutline.Record {
    func lists(_ subject: String) -> Bool { storedShapes?[subject] != nil || shapes[subject] != nil }

    /// Oldest first.
    fileprivate func allShapes(of subject: String) -> [ReleaseOutline.KeptShape] {
        let kept = keptShapes?[subject] ?? []
        guard let own = storedShapes?[subject] else { return kept }
        return kept + [ReleaseOutline.KeptShape(version: version, shape: own)]
    }

    fileprivate var hasDeferredChecks: Bool {
        origin == nil && (keptShapes != nil || storedShapes != nil && !shapes.isEmpty)
    }
}

extension [ReleaseOutline.Objection] {
    /// Throws the decisive ones, unless the settings accept them.
    ///
    /// - Parameters:
    ///   - finding: says with what the program was compared.
    ///   - remedy: how to start all the same.
    /// - Returns: the warning; nil without objections.
    package func judge(_ finding: String, remedy: String, _ settings: Configuration) throws(RaftError) -> String? {
        func text(_ list: Self) -> String { "\(finding): \(list.prefix(8).map(\.text).joined(separator: "; "))" }
        guard contains(where: \.isDecisive), settings.comparesCodableStates, !settings.acceptsChangedReplay else {
            return isEmpty ? nil : text(self)
        }
        throw RaftError(
            .stateMachine, "\(text(filter(\.isDecisive))). \(remedy): see docs/library/change-your-program.md")
    }
}
