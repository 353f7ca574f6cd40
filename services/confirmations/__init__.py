"""Tracks ESR's confirmation of each completion sent, and confirmations that are overdue."""
