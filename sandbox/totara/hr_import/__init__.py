"""Simulates Totara's HR Import, which reads CSV files and writes a log."""
