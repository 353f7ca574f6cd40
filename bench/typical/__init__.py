"""The typical large trust goes live, and then its doctors rotate."""
