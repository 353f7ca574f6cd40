"""Plans, approved stages and the values that a rollback restores."""
