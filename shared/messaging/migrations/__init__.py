"""Converts what earlier releases left on the broker, which a migration of the database cannot reach."""
