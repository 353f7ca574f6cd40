"""The pages about the staff list."""
