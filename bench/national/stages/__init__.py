"""The benchmark stages, one module each."""
