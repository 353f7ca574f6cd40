"""Shares training between the records of one person, within a trust and under agreements."""
