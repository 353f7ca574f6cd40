"""Decides which records are one person, within a trust and between trusts that have an agreement."""
