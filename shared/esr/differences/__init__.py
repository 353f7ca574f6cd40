"""Summarises how a file differs from a profile, in a form that can be shared outside the trust.

The summary is built from counts, lengths, the profile's own names and fixed words. The only text that it takes from the
file is the code of an unknown record type, and only with evidence that it is one; see ``record_types``.
"""
