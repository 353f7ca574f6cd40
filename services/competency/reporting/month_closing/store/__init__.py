"""Queries for open months, their ledgers, and what the other services report about them."""
