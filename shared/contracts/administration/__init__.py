"""Contracts for running the bridge: health, connections, the console and dead letters."""
