"""Makes each trust's tables after its night, serves them, and tells their changes as a feed."""
