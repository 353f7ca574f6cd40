"""Derives who is an applicant, an employee or a leaver today, and so which account each should have."""
