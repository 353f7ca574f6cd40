"""Queries for what compliance is counted from, and for its stored figures."""
