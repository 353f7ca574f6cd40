"""Ingests the register of people who are not in ESR, from files or over HTTP."""
