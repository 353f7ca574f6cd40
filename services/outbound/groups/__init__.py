"""Gives the records of one person a single account."""
