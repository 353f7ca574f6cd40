"""Prometheus metrics. See docs/metrics.md for the full list."""
