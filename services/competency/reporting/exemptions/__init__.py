"""Exemptions of people from required training."""
