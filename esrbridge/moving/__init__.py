"""Moves a trust between bridges, and restores one trust alone (ADR 0072)."""
