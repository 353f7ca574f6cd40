"""Parsers for files that people and their programs save, including on Windows: tables, settings and secrets."""
