"""Turns records into facts, derives each person's decisions from them, and publishes what changed."""
