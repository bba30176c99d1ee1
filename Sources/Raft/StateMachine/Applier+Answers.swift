extension Applier {
    /// Passes each output to the caller who proposed the command. Outputs are in the order of the commands; entries
    /// that are not commands have none.
    func resume(_ calls: [(index: LogIndex, call: PendingCall)], _ entries: [EntryBatch]) {
        var next = 0
        var position = 0
        for batch in entries {
            var at = 0
            while at < batch.count, next < calls.count {
                let kind = batch.kind(at: at)
                var count = 1
                if kind == .command || kind == .blank, calls[next].index == batch.firstIndex.advanced(by: at) {
                    let (index, call) = calls[next]
                    if kind == .blank {
                        unsafeDowncast(call, to: PendingBarrier.self).succeed(index)
                    } else if position < outputs.count {
                        let most = min(batch.count - at, calls.count - next, outputs.count - position)
                        count = unsafeDowncast(call, to: TypedCall<Machine.Output>.self)
                            .succeed(from: outputs, at: position, maximumCount: most)
                    } else {
                        call.fail(unknown)
                    }
                    next += count
                }
                if kind == .command { position += count }
                at += count
            }
        }
    }
}
