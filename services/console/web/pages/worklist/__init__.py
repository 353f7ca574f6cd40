"""The worklist for ESR's administrator."""
