"""Outgoing connections: trusted certificate authorities, proxies and HTTP clients."""
