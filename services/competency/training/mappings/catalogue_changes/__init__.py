"""Finds the changes of the LMS's catalogue that concern ESR, and turns their answers into mappings."""
