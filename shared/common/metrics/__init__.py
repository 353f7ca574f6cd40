"""Prometheus metrics. See docs/reference/metrics.md for the full list."""
