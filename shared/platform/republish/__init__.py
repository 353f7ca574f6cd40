"""Republishes a trust's state after the broker has lost messages."""
