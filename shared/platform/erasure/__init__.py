"""Erasure of people: the shared register, each service's eraser, and the filter that keeps them out."""
