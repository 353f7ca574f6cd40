"""Bundles: records of a repeated full file are nearly all known, so many are sent in one message."""
