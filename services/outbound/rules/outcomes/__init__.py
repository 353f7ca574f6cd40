"""Judges the four outcomes, as docs/reference/outcomes.md describes them. No I/O."""
