"""Splits files into one message per record."""
