/// Makes the name of a file durable. Returns the error number of a failure.
///
/// It is no failure if the folder can never be synced: this user may not read it, or its file system has no such call.
package func syncFolder(of path: String) -> CInt? {
    let name = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
    let folder = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard folder >= 0 else { return errno == EACCES ? nil : errno }
    defer { close(folder) }
    return raft_sync(folder) == 0 || errno == EINVAL || errno == ENOTSUP ? nil : errno
}
