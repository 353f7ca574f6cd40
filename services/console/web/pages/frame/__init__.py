"""The layout and parts that all pages share, and signing in."""
