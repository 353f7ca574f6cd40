"""``esrbridge dead``: manage dead letters individually or in bulk."""
