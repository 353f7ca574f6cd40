"""Exponential backoff for everything that retries. No I/O here."""

import random
from typing import Final

_MAX_DOUBLINGS: Final = 40
"""Enough to reach any limit in use. Without a cap, a long outage would overflow a float."""


def compute_backoff(retries: int, first_seconds: float, max_seconds: float, *, jitter: bool = False) -> float:
    """Return the seconds to wait: ``first_seconds``, doubled for each earlier retry, and at most ``max_seconds``.

    ``jitter`` shortens the delay by up to half, at random, so that replicas do not retry at the same moment.
    """
    seconds = min(first_seconds * 2.0 ** min(retries, _MAX_DOUBLINGS), max_seconds)
    return seconds * random.uniform(0.5, 1.0) if jitter else seconds  # noqa: S311 - not used for security
