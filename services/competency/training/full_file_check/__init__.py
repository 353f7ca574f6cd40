"""Compares a full file with the completions that ESR confirmed, and with the achievements that it sent before."""
