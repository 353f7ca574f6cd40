"""Contracts for people, their posts and their erasure."""
