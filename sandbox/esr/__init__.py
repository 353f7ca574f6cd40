"""A simulated ESR for one trust."""
