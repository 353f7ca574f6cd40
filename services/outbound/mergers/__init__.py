"""Hands accounts over from the old trusts of a merger to the new one."""
