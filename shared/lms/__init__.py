"""LMS integrations and readers for the files that they export."""
