"""The parts of Benchmarks/measure, and the pages that it writes."""
