"""The list of what someone must decide or correct. It is a view of what the services store."""
