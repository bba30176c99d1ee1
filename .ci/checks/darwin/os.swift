// ArgumentParser takes its lock from this module.
@_exported import Darwin
