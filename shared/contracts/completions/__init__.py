"""Contracts for the completions sent to ESR, and its confirmations."""
