"""The help desk's pages: search, and one person's account and training."""
