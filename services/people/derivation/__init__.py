"""Derives a person's state on a business day from all of their facts. No I/O."""
