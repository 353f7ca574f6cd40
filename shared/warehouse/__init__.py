"""The rows of the tables that a trust's warehouse fetches, and the form in which they are stored."""
