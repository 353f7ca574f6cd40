"""The issues that need attention, and their kinds."""
