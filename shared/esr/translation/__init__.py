"""Translates between the lines of one ESR interface and the records that the services use (ADR 61)."""
