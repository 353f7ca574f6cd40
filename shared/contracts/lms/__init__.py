"""Contracts for what is written to an LMS: accounts, plans, approvals and reconciliation."""
