internal import RaftPlatform

/// Keeps one unused object for each thread, until the thread ends. An object in use is not in it, so uses may be nested.
struct ThreadSpare<Object: AnyObject>: Sendable {
    // Unsafe: the value of the key is nil, or an `Object` that is retained once.
    /// Nil if the process has no key left. Nothing is kept then.
    private let key: pthread_key_t?

    /// Keys are few and never freed, so store this in a static property.
    init() { key = makeReleasingKey() }

    func take() -> Object? {
        guard let key, let address = pthread_getspecific(key) else { return nil }
        pthread_setspecific(key, nil)
        return Unmanaged<Object>.fromOpaque(address).takeRetainedValue()
    }

    /// Does nothing if the thread has one.
    func keep(_ object: Object) {
        guard let key, pthread_getspecific(key) == nil else { return }
        let retained = Unmanaged.passRetained(object)
        if pthread_setspecific(key, retained.toOpaque()) != 0 { retained.release() }
    }
}

private func makeReleasingKey() -> pthread_key_t? {
    var key = pthread_key_t()
    let failure = pthread_key_create(&key) { value in
        // The parameter is optional only on Linux.
        let address: UnsafeMutableRawPointer? = value
        if let address { Unmanaged<AnyObject>.fromOpaque(address).release() }
    }
    return failure == 0 ? key : nil
}
