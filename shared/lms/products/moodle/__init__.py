"""Moodle integration using its REST web services."""
