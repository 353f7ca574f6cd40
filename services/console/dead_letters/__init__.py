"""Stores, searches, shows, edits, replays and discards dead letters."""
