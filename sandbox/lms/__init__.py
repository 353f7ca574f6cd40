"""A simulated learning management system, simpler than any real product."""
