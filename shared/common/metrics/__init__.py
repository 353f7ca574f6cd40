"""Prometheus metrics. See docs/monitoring.md for the full list."""
