import Raft
import RaftSimulation
import RaftStorage

// Uses every public symbol that RaftSimulation had in the released version. This code is compiled and never run.

func usesMarkSet(_ it: inout MarkSet) async throws {
    _ = MarkSet.namesOfChurn as Set<String>
    _ = it.all as [(name: String, isReached: Bool)]
    _ = MarkSet.names as [String]
}

func usesViolation(_ it: inout Violation) async throws {
    _ = it.invariant as String
    _ = it.text as String
    _ = it.description as String
}

func usesWorkloadProfile(_ it: inout WorkloadProfile) async throws {
    it.clientCount = it.clientCount as Int
    it.sessionClientCount = it.sessionClientCount as Int
    it.silence = it.silence as Int64
    it.pause = it.pause as ClosedRange<Int64>
    it.patience = it.patience as Int64
    it.keyCount = it.keyCount as Int
    it.padding = it.padding as Int
}

func usesLogStoreConformance(_ it: inout LogStoreConformance) async throws {
    _ = LogStoreConformance(given((@Sendable () throws -> LogStoreConformance.Place).self))
    _ = it.violation(of: given(LogStoreConformance.Check.self))
    _ = it.violations()
}

func usesLogStoreConformancePlace() async throws {
    _ = LogStoreConformance.Place(
        crash: given(((@Sendable () throws -> Void)?).self), fill: given(((@Sendable (Bool) throws -> Void)?).self),
        open: given((@Sendable () throws -> any LogStore).self))
    _ = LogStoreConformance.Place(open: given((@Sendable () throws -> any LogStore).self))
}

func usesLogStoreConformanceCheck(_ it: inout LogStoreConformance.Check) async throws {
    switch it {
    case .emptyAtFirst: break
    case .appends: break
    case .hardState: break
    case .termStarts: break
    case .configurations: break
    case .order: break
    case .truncations: break
    case .rangeLimits: break
    case .refusals: break
    case .purges: break
    case .purgeToTheTip: break
    case .resetAhead: break
    case .resetBehind: break
    case .bigBatches: break
    case .readsBesideWrites: break
    case .reopens: break
    case .incarnation: break
    case .survivesCrash: break
    case .keepsWhatFindsNoRoom: break
    case .losesNothingWhileFull: break
    case .anything: break
    }
    _ = LogStoreConformance.Check(rawValue: given(String.self))
}

func usesLogStoreViolation(_ it: inout LogStoreViolation) async throws {
    _ = it.check as LogStoreConformance.Check
    _ = it.description as String
}

func usesStateMachineConformance<Machine>(_ it: inout StateMachineConformance<Machine>) async throws
where Machine: StateMachine {
    _ = StateMachineConformance<Machine>.checks as [StateMachineConformance<Machine>.Check]
    _ = it.violation(of: given((StateMachineConformance<Machine>.Check).self))
    _ = it.violations()
    _ = try it.fingerprint(seed: given(UInt64.self))
    _ = try it.fingerprint()
}

func usesStateMachineConformanceInit<Machine, State>(_: Machine.Type, _: State.Type)
    async throws where Machine: StateMachine, State: Equatable, State: Sendable
{
    _ = StateMachineConformance<Machine>(
        command: given((@Sendable (inout RandomSource) -> Machine.Command).self),
        state: given((@Sendable (borrowing Machine) throws -> State).self),
        isSameOutput: given((@Sendable (Machine.Output, Machine.Output) -> Bool).self),
        place: given((@Sendable () throws -> StateMachineConformance<Machine>.Place).self))
}

func usesStateMachineConformanceInit2<Machine, State>(_: Machine.Type, _: State.Type)
    async throws where Machine: StateMachine, State: Equatable, State: Sendable, Machine.Output: Equatable
{
    _ = StateMachineConformance<Machine>(
        command: given((@Sendable (inout RandomSource) -> Machine.Command).self),
        state: given((@Sendable (borrowing Machine) throws -> State).self),
        place: given((@Sendable () throws -> StateMachineConformance<Machine>.Place).self))
}

func usesStateMachineConformanceInit3<Machine, State>(_: Machine.Type, _: State.Type)
    async throws where Machine: StateMachine, State: Equatable, State: Sendable, Machine.Output: Equatable
{
    _ = StateMachineConformance<Machine>(
        command: given((@Sendable (inout RandomSource) -> Machine.Command).self),
        state: given((@Sendable (borrowing Machine) throws -> State).self),
        machine: given((@Sendable () throws -> Machine).self))
}

func usesStateMachineConformancePlace<Machine>(_: Machine.Type) async throws
where Machine: StateMachine {
    _ = StateMachineConformance<Machine>.Place(
        crash: given(((@Sendable () throws -> Void)?).self), open: given((@Sendable () throws -> Machine).self))
    _ = StateMachineConformance<Machine>.Place(open: given((@Sendable () throws -> Machine).self))
}

func usesStateMachineCheck(_ it: inout StateMachineCheck) async throws {
    switch it {
    case .emptyAtFirst: break
    case .commands: break
    case .garbage: break
    case .determinism: break
    case .runs: break
    case .otherEntries: break
    case .reopens: break
    case .crashes: break
    case .logCut: break
    case .snapshots: break
    case .appliesAfterRestore: break
    case .restoreOverState: break
    case .pointInTime: break
    case .appliesWhileWriting: break
    case .abandonedSnapshots: break
    case .damagedSnapshots: break
    case .keptSessions: break
    case .anything: break
    }
    _ = StateMachineCheck(rawValue: given(String.self))
}

func usesStateMachineViolation(_ it: inout StateMachineViolation) async throws {
    _ = it.check as StateMachineCheck
    _ = it.description as String
}

func usesSimulatedFileSystem(_ it: inout SimulatedFileSystem) async throws {
    _ = SimulatedFileSystem()
    _ = it.processID as Int
    do {
        var v0 = given(SystemRandomNumberGenerator.self)
        it.crash(using: &v0)
    }
    it.killProcess()
    it.stop(afterChanges: given(Int.self))
    it.stop(atName: given(Int?.self))
    _ = it.hasStopped as Bool
    _ = it.changeCount as Int
    it.failNext(given(SimulatedFileSystem.Operation.self), at: given(String.self))
    it.limitCapacity(given(Int?.self))
    it.loseEverything()
    _ = it.isLimited as Bool
    _ = it.nameCount as Int
    _ = it.byteCount as Int
    it.clearFaults()
    _ = it.hasPendingNames as Bool
    it.damage(given(String.self), at: given(Int.self), mask: given(UInt8.self))
    it.damage(given(String.self), at: given(Int.self))
    _ = it.contents(of: given(String.self))
    it.setContents(of: given(String.self), to: given([UInt8]?.self))
    _ = it.snapshot()
    _ = try it.kind(of: given(String.self))
    _ = try it.open(given(String.self), given(OpenMode.self))
    try it.rename(given(String.self), to: given(String.self))
    try it.remove(given(String.self))
    _ = try it.list(given(String.self))
    try it.makeDirectory(given(String.self))
    try it.syncDirectory(given(String.self))
}

func usesSimulatedFileSystemOperation(_ it: inout SimulatedFileSystem.Operation) async throws {
    switch it {
    case .write: break
    case .sync: break
    }
}

func usesNodePair(_ it: inout NodePair) async throws {
    it.from = it.from as NodeID
    it.to = it.to as NodeID
    _ = NodePair(from: given(NodeID.self), to: given(NodeID.self))
    _ = it.description as String
}

func usesFault(_ it: inout Fault) async throws {
    switch it {
    case .crash: break
    case .crashAtName: break
    case .blackout: break
    case .start: break
    case .pause: break
    case .cut: break
    case .cutAtEndOfChange: break
    case .clog: break
    case .transfer: break
    case .failWrite: break
    case .failSync: break
    case .fillDisk: break
    case .freeDisk: break
    case .slowDisk: break
    case .hangDisk: break
    case .hangReads: break
    case .hangMachine: break
    case .rot: break
    case .loseDisk: break
    case .failMachine: break
    case .drift: break
    case .changeMembers: break
    case .addAnew: break
    case .crashAtInstall: break
    case .snapshot: break
    case .pushSnapshot: break
    }
    _ = Fault.crash(given(NodeID.self), losingPower: given(Bool.self), afterChanges: given(Int?.self))
    _ = Fault.crashAtName(given(NodeID.self), count: given(Int.self), powerAfter: given(Int64.self))
    _ = Fault.start(given(NodeID.self))
    _ = Fault.pause(given(NodeID.self), nanoseconds: given(Int64.self))
    _ = Fault.cut(given([NodePair].self))
    _ = Fault.cutAtEndOfChange(given(NodeID.self), given([NodePair].self))
    _ = Fault.clog(given([NodePair].self), nanoseconds: given(Int64.self))
    _ = Fault.transfer(from: given(NodeID.self), to: given(NodeID?.self))
    _ = Fault.failWrite(given(NodeID.self))
    _ = Fault.failSync(given(NodeID.self))
    _ = Fault.fillDisk(given(NodeID.self), leaving: given(Int.self))
    _ = Fault.freeDisk(given(NodeID.self))
    _ = Fault.slowDisk(given(NodeID.self), nanoseconds: given(ClosedRange<Int64>.self))
    _ = Fault.hangDisk(given(NodeID.self), nanoseconds: given(Int64.self))
    _ = Fault.hangReads(given(NodeID.self), nanoseconds: given(Int64.self))
    _ = Fault.hangMachine(given(NodeID.self), nanoseconds: given(Int64.self))
    _ = Fault.rot(given(NodeID.self), file: given(String.self), perMille: given(Int.self), bit: given(Int.self))
    _ = Fault.loseDisk(given(NodeID.self))
    _ = Fault.failMachine(given(NodeID.self))
    _ = Fault.drift(given(NodeID.self), partsPerMillion: given(Int.self))
    _ = Fault.changeMembers(at: given(NodeID.self), given(MembershipRequest.self), guardedBy: given(MemberGuard.self))
    _ = Fault.addAnew(given(NodeID.self), at: given(NodeID.self))
    _ = Fault.crashAtInstall(given(NodeID.self), perMille: given(Int.self), bit: given(Int.self))
    _ = Fault.snapshot(given(NodeID.self))
    _ = Fault.pushSnapshot(given(NodeID.self))
    _ = it.description as String
    _ = Fault.text(given(Int64.self))
    _ = Fault(parsing: given(String.self))
}

func usesMemberGuard(_ it: inout MemberGuard) async throws {
    switch it {
    case .nothing: break
    case .present: break
    case .past: break
    }
    _ = MemberGuard(rawValue: given(String.self))
}

func usesTimedFault(_ it: inout TimedFault) async throws {
    it.time = it.time as Int64
    it.fault = it.fault as Fault
    _ = TimedFault(at: given(Int64.self), given(Fault.self))
    _ = it.description as String
    _ = TimedFault(parsing: given(String.self))
}

@available(*, deprecated)
func usesShrinker(_ it: inout Shrinker) async throws {
    _ = Shrinker(
        seed: given(UInt64.self), profile: given(SimulationProfile.self), faults: given([TimedFault].self),
        events: given(Int.self), maximumAttempts: given(Int.self), making: given(SimulationMaker.self))
    _ = Shrinker(
        seed: given(UInt64.self), profile: given(SimulationProfile.self), faults: given([TimedFault].self),
        events: given(Int.self))
    _ = try it.run(report: given(((String) -> Void).self))
}

func usesHistoryFormat() async throws {
    _ = HistoryFormat.line(given(HistoryOperation.self))
    _ = HistoryFormat.text(given(([HistoryOperation]).self))
    _ = try HistoryFormat.operations(from: given([UInt8].self))
}

func usesHistoryFormatError(_ it: inout HistoryFormatError) async throws {
    _ = it.line as Int
    _ = it.message as String
    _ = it.description as String
}

func usesHistoryOperation(_ it: inout HistoryOperation) async throws {
    _ = it.client as UInt64
    _ = it.key as String
    _ = it.kind as HistoryOperation.Kind
    _ = it.callNanoseconds as Int64
    _ = it.result as HistoryOperation.Result?
    _ = it.returnNanoseconds as Int64?
    _ = HistoryOperation(
        client: given(UInt64.self), key: given(String.self), kind: given(HistoryOperation.Kind.self),
        callNanoseconds: given(Int64.self))
    it.finish(given(HistoryOperation.Result.self), at: given(Int64.self))
    _ = it.finished(given(HistoryOperation.Result.self), at: given(Int64.self))
    _ = it.description as String
}

func usesHistoryOperationKind(_ it: inout HistoryOperation.Kind) async throws {
    switch it {
    case .put: break
    case .get: break
    case .compareAndSwap: break
    case .append: break
    }
    _ = HistoryOperation.Kind.put(given(String.self))
    _ = HistoryOperation.Kind.compareAndSwap(expected: given(String?.self), new: given(String.self))
    _ = HistoryOperation.Kind.append(given(String.self))
}

func usesHistoryOperationResult(_ it: inout HistoryOperation.Result) async throws {
    switch it {
    case .done: break
    case .value: break
    case .swapped: break
    }
    _ = HistoryOperation.Result.value(given(String?.self))
    _ = HistoryOperation.Result.swapped(given(Bool.self))
}

func usesLinearizabilityChecker(_ it: inout LinearizabilityChecker) async throws {
    it.maximumStepCount = it.maximumStepCount as Int
    _ = LinearizabilityChecker(maximumStepCount: given(Int.self))
    _ = LinearizabilityChecker()
    _ = it.check(given([HistoryOperation].self))
}

func usesLinearizabilityCheckerVerdict(_ it: inout LinearizabilityChecker.Verdict) async throws {
    switch it {
    case .linearizable: break
    case .notLinearizable: break
    case .undecided: break
    }
    _ = LinearizabilityChecker.Verdict.notLinearizable(key: given(String.self), explanation: given(String.self))
    _ = LinearizabilityChecker.Verdict.undecided(key: given(String.self))
}

func usesNetworkProfile(_ it: inout NetworkProfile) async throws {
    it.delay = it.delay as ClosedRange<Int64>
    it.lossPerMille = it.lossPerMille as Int
    it.duplicatePerMille = it.duplicatePerMille as Int
    it.strayPerMille = it.strayPerMille as Int
    it.strayDelay = it.strayDelay as ClosedRange<Int64>
    it.isOrdered = it.isOrdered as Bool
    it.letsRepliesSlip = it.letsRepliesSlip as Bool
    it.keepalive = it.keepalive as Int64
}

func usesSavedRun(_ it: inout SavedRun) async throws {
    it.seed = it.seed as UInt64
    it.events = it.events as Int
    it.profile = it.profile as SimulationProfile
    it.faults = it.faults as [TimedFault]
    _ = SavedRun(
        seed: given(UInt64.self), events: given(Int.self), profile: given(SimulationProfile.self),
        faults: given([TimedFault].self))
    _ = it.text as String
}

func usesScenario(_ it: inout Scenario) async throws {
    _ = it.name as String
    _ = it.title as String
    _ = it.source as String
    _ = try Scenario(name: given(String.self), text: given(String.self))
    _ = it.endsInLivenessCheck as Bool
    _ = try it.run(
        seed: given(UInt64?.self),
        making: given(
            ((UInt64, SimulationProfile, [TimedFault], (@Sendable (String) -> Void)?) throws -> Simulation).self))
    _ = try it.run()
}

func usesScenarioReport(_ it: inout ScenarioReport) async throws {
    it.events = it.events as Int
    it.virtualTime = it.virtualTime as Duration
}

func usesScenarioFailure(_ it: inout ScenarioFailure) async throws {
    _ = it.name as String
    _ = it.line as Int
    _ = it.text as String
    _ = it.reason as String
    _ = it.nodes as [String]
    _ = it.description as String
}

func usesSimulation(_ it: inout Simulation) async throws {
    _ = try Simulation.again(
        seed: given(UInt64.self), profile: given(SimulationProfile.self), faults: given([TimedFault].self),
        onLine: given(((@Sendable (String) -> Void)?).self))
    _ = it.seed as UInt64
    _ = it.profile as SimulationProfile
    _ = it.faults as [TimedFault]
    _ = it.trace as UInt64
    _ = try Simulation(
        seed: given(UInt64.self), nodeCount: given(Int?.self), name: given(SimulationProfile.Name.self),
        profile: given(SimulationProfile?.self), faults: given([TimedFault]?.self),
        onLine: given(((@Sendable (String) -> Void)?).self))
    _ = try Simulation(seed: given(UInt64.self))
    _ = try it.run(events: given(Int.self), virtualTime: given(Duration?.self))
    _ = try it.run(events: given(Int.self))
    _ = it.history as [HistoryOperation]
    _ = it.nodeLines as [String]
}

func usesSimulationReport(_ it: inout SimulationReport) async throws {
    it.events = it.events as Int
    it.virtualTime = it.virtualTime as Duration
    it.acknowledged = it.acknowledged as Int
    it.reads = it.reads as Int
    it.unknown = it.unknown as Int
    it.committed = it.committed as Int
    it.faults = it.faults as Int
    it.highestTerm = it.highestTerm as Term
    it.marks = it.marks as MarkSet
    it.trace = it.trace as UInt64
}

func usesSimulationProfile(_ it: inout SimulationProfile) async throws {
    it.name = it.name as SimulationProfile.Name
    it.nodeCount = it.nodeCount as Int
    it.spareCount = it.spareCount as Int
    it.faults = it.faults as SimulationProfile.Kinds
    it.preferences = it.preferences as [LeadershipPreference]
    it.network = it.network as NetworkProfile
    it.workload = it.workload as WorkloadProfile
    it.configuration = it.configuration as Configuration
    it.segmentBytes = it.segmentBytes as Int
    it.preparesSegments = it.preparesSegments as Bool
    it.makesSnapshots = it.makesSnapshots as Bool
    it.leaseWindow = it.leaseWindow as Duration?
    it.diskLatency = it.diskLatency as ClosedRange<Int64>
    it.applyLatency = it.applyLatency as ClosedRange<Int64>
    it.slowMachines = it.slowMachines as Int
    it.faultPause = it.faultPause as Int64
    it.isDisturbed = it.isDisturbed as Bool
    it.isQuietAtEnd = it.isQuietAtEnd as Bool
    it.healsCoreOnly = it.healsCoreOnly as Bool
    it.hasLongWindows = it.hasLongWindows as Bool
    it.hasReturn = it.hasReturn as Bool
    _ = SimulationProfile(
        seed: given(UInt64.self), nodeCount: given(Int?.self), name: given(SimulationProfile.Name.self))
    _ = SimulationProfile(seed: given(UInt64.self))
    _ = it.description as String
}

func usesSimulationProfileKinds(_ it: inout SimulationProfile.Kinds) async throws {
    _ = it.rawValue as Int
    _ = SimulationProfile.Kinds(rawValue: given(Int.self))
    _ = SimulationProfile.Kinds.crashes as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.powerFailures as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.partitions as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.clogs as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.transfers as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.pauses as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.diskErrors as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.slowDisks as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.rot as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.drift as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.rotEverywhere as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.lostDisks as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.machineFailures as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.churn as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.snapshots as SimulationProfile.Kinds
    _ = SimulationProfile.Kinds.strokes as SimulationProfile.Kinds
    _ = it.description as String
}

func usesSimulationProfileName(_ it: inout SimulationProfile.Name) async throws {
    switch it {
    case .swarm: break
    case .calm: break
    case .idle: break
    case .network: break
    case .process: break
    case .disk: break
    case .long: break
    case .churn: break
    case .keyvalue: break
    }
    _ = SimulationProfile.Name(rawValue: given(String.self))
}

func usesScheduler(_ it: inout Scheduler) async throws {
    _ = it.eventCount as Int
    _ = Scheduler(seed: given(UInt64.self))
    _ = it.now as Instant
}

func usesSimulatedLoop(_ it: inout SimulatedLoop) async throws {
    _ = it.now as Instant
    it.post(given((any Activated).self))
    it.enqueue(given(ExecutorJob.self))
    it.after(given(Duration.self), given((any Activated).self))
    it.checkIsolated()
    _ = it.isIsolatingCurrentContext()
}
