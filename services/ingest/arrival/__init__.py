"""File arrival: fetching, scanning, archiving and detecting missing files."""
