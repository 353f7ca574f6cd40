"""Issues that need attention across all trusts, now and in recent nights."""
