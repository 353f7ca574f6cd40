"""Contracts for what arrives: files, staff lists and the outcomes of their lines."""
