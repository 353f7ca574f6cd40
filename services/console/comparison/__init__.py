"""Compares what the services should share every night, and resyncs a trust where they differ (ADR 71)."""
