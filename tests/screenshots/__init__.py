"""Generates the manual's screenshots from invented trusts: ``python -m tests.screenshots [NAME ...]``."""
