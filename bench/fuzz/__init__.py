"""Fuzzes our own parsers under a cap on memory and time. See docs/development/tests.md."""
