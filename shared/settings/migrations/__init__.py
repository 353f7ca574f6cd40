"""Alembic migrations for the settings schema."""
