"""The queries that several parts of ``training`` use."""
