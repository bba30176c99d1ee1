/// An error of the program that belongs to one part of an entry, such as a timer, and not to the entry's command.
package struct PartFailure: Error, CustomStringConvertible {
    let subject: TrapSubject
    let cause: any Error

    package init(_ cause: any Error, in subject: TrapSubject) {
        self.subject = subject
        self.cause = cause
    }

    package var description: String { "\(subject.text) has thrown \(cause)" }
}
