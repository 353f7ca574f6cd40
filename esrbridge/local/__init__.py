"""Runs the PostgreSQL server of a folder."""
