"""Closes each month once its sources are complete, and keeps the ledger of later decisions on it."""
