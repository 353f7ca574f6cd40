"""Migration steps for the tables that several services have. Released steps are never changed."""
