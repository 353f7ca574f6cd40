"""Judges the four outcomes, as docs/outcomes.md describes them. No I/O."""
