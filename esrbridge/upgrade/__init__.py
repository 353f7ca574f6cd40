"""``esrbridge check --upgrade``: the ordinary plan, made by this release on a migrated copy of the database."""
