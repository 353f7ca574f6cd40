"""Contracts for what people need: requirements, compliance, starters, months and the board pack."""
