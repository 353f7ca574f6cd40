"""Pages for recalling false training."""
