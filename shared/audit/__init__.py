"""The audit trail: who saw or did what, with the real result and the people whom it concerns."""
