"""A believable acute trust of any size, for the demo and for benchmarks."""
