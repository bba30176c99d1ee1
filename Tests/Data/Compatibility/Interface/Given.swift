/// Stands for a value of a type in code that is compiled and never run.
func given<T: ~Copyable>(_: T.Type) -> sending T { fatalError("code that is only compiled was run") }
