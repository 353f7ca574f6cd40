"""Gives training to the people whom an LMS names by employee number."""
