"""Who may be erased and when, and this service's part of an erasure."""
