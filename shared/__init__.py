"""Code that all services share, in layers; docs/architecture.md lists them."""
