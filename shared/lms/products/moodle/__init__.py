"""Moodle, through its REST web services."""
