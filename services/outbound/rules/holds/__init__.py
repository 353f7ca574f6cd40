"""Which changes wait for a decision, and their limits."""
