"""Benchmark lists and searches for a trust with a million dead letters and five million accounted lines."""
