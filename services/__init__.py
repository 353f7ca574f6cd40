"""The services, which run as separate processes and never import each other."""
