"""Recalls: selecting false training, approving its withdrawal, and following that through."""
