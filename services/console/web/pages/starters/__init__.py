"""The page about people who start soon."""
