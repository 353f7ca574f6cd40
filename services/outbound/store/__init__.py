"""The tables of ``outbound`` and all its SQL."""
