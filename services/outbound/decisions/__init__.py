"""Checks and stores what an operator decides about matches and go-live stages."""
