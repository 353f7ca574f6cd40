"""The inputs, figures and misses of the four outcomes."""
