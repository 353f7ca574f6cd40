"""Code that all services share, in layers; the import contracts in pyproject.toml list them."""
