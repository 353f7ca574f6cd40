"""``python -m esrbridge.drill``: incidents in fictional trusts, for an operator to resolve."""
