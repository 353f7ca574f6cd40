"""Issues that need attention, in one form for all services."""
