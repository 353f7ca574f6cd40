"""Gives a fate to the training that the mappings do not carry. No I/O."""
