"""Reads the reports that a trust can run in ESR itself, whose headings we do not know."""
