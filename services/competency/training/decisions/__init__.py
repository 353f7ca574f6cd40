"""Shows the stored decisions to administrators, and publishes them again on request."""
