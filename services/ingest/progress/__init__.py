"""How far each source has been applied, and the pause at the end of a month."""
