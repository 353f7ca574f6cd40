"""Tries a profile on an invented story, in memory, for ``esrbridge check``."""
