"""What a trust's own systems fetch: its tables and its feed."""
