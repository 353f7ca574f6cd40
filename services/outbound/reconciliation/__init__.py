"""Reads what the LMS holds, compares it with what it should hold, and repairs or lists the differences."""
