"""Measures account matching on invented staff, beside Splink."""
