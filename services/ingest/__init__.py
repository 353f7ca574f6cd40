"""Receives, validates, orders and accounts for files, and publishes one message per record."""
