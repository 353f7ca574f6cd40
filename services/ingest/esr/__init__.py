"""Reads records from ESR files."""
