"""Definitions of the tables that ``schema`` adds for issues, notifications and the web console."""
