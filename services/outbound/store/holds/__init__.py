"""Changes that wait for a decision, and their limits."""
