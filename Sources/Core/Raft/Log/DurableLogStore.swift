/// A log that is known to outlast its process.
package protocol DurableLogStore: LogStore {}
