"""The HTTP routes of ``outbound``."""
