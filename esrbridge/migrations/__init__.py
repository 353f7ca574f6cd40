"""Converts what earlier releases left in a folder, outside its database."""
