"""Loads what an LMS holds, executes changes there, and records the results."""
