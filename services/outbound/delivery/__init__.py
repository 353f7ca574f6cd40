"""Delivers files from the trusts' folders to remote systems."""
