"""Distinguishes a service's URL from a folder, without importing either side."""


def is_url(target: str) -> bool:
    """Whether a command's target is a running service, not a folder."""
    return target.startswith(("http://", "https://"))
