"""Programs that only ``make``, the tests and the benchmarks use. They are not installed."""
