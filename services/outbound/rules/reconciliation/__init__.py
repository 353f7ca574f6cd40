"""How the LMS differs from what it should hold, and what repairs that."""
