"""Loads, caches, serves and exports compliance reports, which ``statistics`` counts."""
