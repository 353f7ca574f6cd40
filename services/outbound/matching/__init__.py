"""Decides which existing account belongs to whom."""
