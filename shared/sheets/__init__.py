"""Reads and writes the contracts' models as spreadsheets, for the console and the command line. No I/O."""
