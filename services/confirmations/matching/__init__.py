"""Matches ESR's confirmations to the items sent."""
