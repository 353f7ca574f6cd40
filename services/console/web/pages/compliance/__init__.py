"""Compliance pages: statistics for a board, and the people behind them."""
