"""The database roles of an installation, and what each is granted."""
