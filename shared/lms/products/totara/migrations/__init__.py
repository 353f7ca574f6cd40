"""Converts what earlier releases of Totara's drivers stored outside the database."""
