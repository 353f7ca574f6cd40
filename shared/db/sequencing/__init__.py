"""Sequence numbers for the events derived from a file, so that a consumer knows when it has received them all."""
