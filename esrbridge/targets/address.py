"""Distinguishes service URLs from folder paths without importing either session implementation."""


def is_url(target: str) -> bool:
    """Return whether the target is a service URL rather than a folder path."""
    return target.startswith(("http://", "https://"))
