"""Numbered versions of a trust's mappings or requirements: draft, apply, schedule and undo."""
