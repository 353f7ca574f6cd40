"""Pages on which waiting changes are decided."""
