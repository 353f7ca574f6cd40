"""Readers and writers of general file formats and names, independent of ESR and any LMS."""
